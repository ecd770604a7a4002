"""Convert Azure's property names to the names that pulumi-azure-native uses."""

import re
from typing import Final

SEPARATORS: Final = re.compile(r"[^A-Za-z0-9]+")


def camel(name: str) -> str:
    """Convert a name to camelCase: `odata.type` becomes `odataType`, and `enableRBAC` does not change."""
    first, *others = (part for part in SEPARATORS.split(name) if part)
    return first + "".join(part[0].upper() + part[1:] for part in others)


def spellings(rest: str, attribute: str) -> frozenset[str]:
    """Return the names that a Pulumi program may use for a property.

    Args:
        rest: The name in the Azure REST API.
        attribute: The name in the Azure SDK. The API definition can give clients a different name. For example,
            `supportsHttpsTrafficOnly` is `enable_https_traffic_only`.
    """
    api_name, sdk_name = camel(rest), camel(attribute.rstrip("_"))
    return frozenset({api_name} if api_name.lower() == sdk_name.lower() else {api_name, sdk_name})
