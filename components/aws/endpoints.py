"""AWS services that get interface VPC endpoints in a control plane's network.

In each zone, an endpoint costs about a fifth as much as the NAT gateway that the zone already has. S3 uses a gateway
endpoint, which is free.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from kube_ha.control_plane.scenarios import Scenario

SELF_MANAGED: Final[Mapping[Scenario, Sequence[str]]] = {
    Scenario.DEVELOPMENT: (),
    Scenario.PRODUCTION: (),
    Scenario.CRITICAL: ("autoscaling", "ec2", "secretsmanager"),
}
"""Services that a machine calls while it boots. With these endpoints, a failed machine can be replaced even if its zone
has lost internet access. Running machines need neither the endpoints nor the internet.
"""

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
"""Services that AWS lists for private EKS clusters, and services that the add-ons call."""
