"""Keep secret outputs, such as the kubeconfig, out of Pulumi's debug messages.

The Python SDK logs the outputs of every component and of the stack in plain text, and has no setting for that. The
messages reach `--debug`, `--event-log` and the events of the Automation API.
"""

from functools import cache, wraps
from typing import Any, Final

import pulumi

SECRET_SIGNATURE: Final = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - marks a secret in Pulumi's protocol
OUTPUTS: Final = ", props="


@cache
def hide_secret_outputs() -> None:
    """Omit outputs with a secret from the rest of this program's debug messages. Other messages stay unchanged."""
    debug = pulumi.log.debug

    @wraps(debug)
    def filtered(msg: str, *args: Any, **kwargs: Any) -> None:
        start, _, outputs = str(msg).partition(OUTPUTS)
        debug(f"{start}{OUTPUTS}[secret]" if SECRET_SIGNATURE in outputs else msg, *args, **kwargs)

    pulumi.log.debug = filtered
