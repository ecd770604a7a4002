"""Pulumi transformation that turns off deletion protection when a stack sets `deletionProtection: false`."""

from copy import copy
from typing import Final

import pulumi

PROTECTION_INPUTS: Final = ("deletion_protection", "enable_deletion_protection")
"""Names of the resource inputs that turn on deletion protection for a cluster or a load balancer."""


def unprotect(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult:
    """Turn off kube-ha's deletion protection for one resource.

    This covers Pulumi's `protect` option and the cloud's own protection. If the user set `protect` on the whole
    component, the resource stays protected.
    """
    opts = copy(args.opts)
    if opts.protect and args.type_.rpartition(":")[2] != "ControlPlane":
        opts.protect = None
    disabled = {name: False for name in PROTECTION_INPUTS if args.props.get(name)}
    return pulumi.ResourceTransformationResult({**args.props, **disabled}, opts)
