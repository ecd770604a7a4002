"""Pulumi transformation that turns off deletion protection when a stack sets `deletionProtection: false`."""

from copy import copy
from typing import Final

import pulumi

PROTECTION_INPUTS: Final = ("deletion_protection", "enable_deletion_protection")
"""Resource inputs that make a cloud or its provider refuse to delete a cluster or a load balancer."""


def unprotect(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult:
    """Turn off the `protect` option and the cloud deletion protection that kube-ha sets on a resource.

    The resource still inherits a `protect` option that the user set on the whole component.
    """
    opts = copy(args.opts)
    if opts.protect and args.type_.rpartition(":")[2] != "ControlPlane":
        opts.protect = None
    disabled = {name: False for name in PROTECTION_INPUTS if args.props.get(name)}
    return pulumi.ResourceTransformationResult({**args.props, **disabled}, opts)
