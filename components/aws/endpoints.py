"""The services of AWS that have private endpoints in a control plane's network, by the endpoints' names. Pure.

Each costs as much in every zone as a fifth of a NAT gateway, and every zone has one of those. S3 has a gateway of its
own, which costs nothing.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from kube_ha.control_plane.scenarios import Scenario

SELF_MANAGED: Final[Mapping[Scenario, Sequence[str]]] = {
    Scenario.DEVELOPMENT: (),
    Scenario.PRODUCTION: (),
    Scenario.CRITICAL: ("autoscaling", "ec2", "secretsmanager"),
}
"""The services that a booting machine calls. With them a lost one is replaced even if its zone's way to the internet
is cut; without them it waits for that. Those that run need neither."""

EKS: Final = (
    "autoscaling",
    "ec2",
    "ecr.api",
    "ecr.dkr",
    "eks",
    "eks-auth",
    "elasticloadbalancing",
    "logs",
    "monitoring",
    "ssm",
    "ssmmessages",
    "sts",
)
"""The services that AWS lists for private clusters, and those that the add-ons call."""
