"""A control plane as one component of a Pulumi program of your own.

In Python by import; `package/` gives it to programs in other languages.
"""

import json
from pathlib import Path
from typing import Any, NotRequired, TypedDict

import pulumi

from kube_ha.components.base import OUTPUTS
from kube_ha.program import control_plane
from kube_ha.settings.stack import NAMESPACE


class ControlPlaneArgs(TypedDict):
    """The inputs of a control plane."""

    cloud: str
    """aws, azure, gcp or local."""
    scenario: str
    """development, production or critical."""
    region: NotRequired[str]
    """Of the cloud, such as eu-west-1."""
    settings: NotRequired[dict[str, Any]]
    """Everything else that a stack's file may say below `kube-ha:`, as docs/settings.md names it."""


class ControlPlane(pulumi.ComponentResource):
    """A Kubernetes control plane that stays available."""

    endpoint: pulumi.Output[str]
    """URL of the API."""
    kubeconfig: pulumi.Output[str]
    """For the administrator; secret."""
    zones: pulumi.Output[list[str]]
    """Its zones."""
    masters: pulumi.Output[list[str]]
    """Control plane nodes."""
    members: pulumi.Output[list[str]]
    """etcd members."""
    survives: pulumi.Output[list[str]]
    """The failures that the API survives, in words."""
    backups: pulumi.Output[str]
    """The location of snapshots, or of the cloud's backups."""
    issuer: pulumi.Output[dict[str, str]]
    """Of service accounts' tokens, for the roles of pods: url, and what else the cloud needs."""
    application: pulumi.Output[str]
    """DNS name of the Application Load Balancer on AWS, where there is one."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:index:ControlPlane", name, None, opts)
        said = {**args.get("settings", {}), **{key: value for key, value in args.items() if key != "settings"}}
        config = {f"{NAMESPACE}:{key}": text(value) for key, value in said.items()}
        file = Path(pulumi.get_root_directory() or ".") / f"Pulumi.{pulumi.get_stack()}.yaml"
        plane = control_plane(name, config, file, pulumi.ResourceOptions(parent=self))
        for output in OUTPUTS:
            setattr(self, output, getattr(plane, output))
        self.register_outputs({output: getattr(self, output) for output in OUTPUTS})


def text(value: Any) -> str:
    """A value as the engine holds those of a stack's file. Another language's whole numbers come as 3.0."""
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return value if isinstance(value, str) else json.dumps(value)
