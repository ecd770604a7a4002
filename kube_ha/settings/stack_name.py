"""Validate a stack's name.

The stack name is the prefix of resource names. Most clouds report an invalid name only when a resource is created, so
this module checks the name first.
"""

import re
from typing import Final

from kube_ha.components.registry import Cloud
from kube_ha.settings.stack import SettingsError

MAX_LENGTH: Final = 24
"""Maximum length of a stack name: the lowest limit of all clouds.

- AWS load balancers and target groups: 32 characters, of which Pulumi's suffix uses 8.
- AWS IAM roles: 64, of which Pulumi's suffix uses 8 and the longest EKS add-on name 32.
- Google Cloud service accounts: 30, of which `-nodes` uses 6.
- Azure Monitor workspaces leave 36 of 44, AKS DNS prefixes 54, and the local cloud 29 of 40.
"""

NAME: Final = re.compile(r"[a-z](-?[a-z0-9])*")
"""Pattern of a valid stack name. Buckets and storage accounts reject upper case, and key vaults reject consecutive
hyphens.
"""

RESERVED_PREFIX: Final = "internal-"
"""Prefix that AWS reserves for the DNS names of internal load balancers."""


def check(stack: str, cloud: Cloud) -> None:
    """Raise SettingsError if the stack name would produce a resource name that the cloud rejects."""
    if len(stack) > MAX_LENGTH:
        raise SettingsError(
            f"stack name: got {stack!r}, {len(stack)} characters; use up to {MAX_LENGTH}, because it is the"
            " prefix of resource names."
        )
    if not NAME.fullmatch(stack):
        raise SettingsError(
            f"stack name: got {stack!r}; use lower-case letters, digits and single hyphens between them,"
            " starting with a letter, such as prod-aws."
        )
    if cloud is Cloud.AWS and stack.startswith(RESERVED_PREFIX):
        raise SettingsError(
            f"stack name: got {stack!r}; AWS load balancer names cannot start with {RESERVED_PREFIX}, so choose"
            " another name."
        )
