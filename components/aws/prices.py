"""AWS prices of the resources that are billed by time, whether or not they are used.

Prices are on-demand, in US dollars, without tax. They come from the AWS price lists
(https://pricing.us-east-1.amazonaws.com/offers/v1.0/aws/<service>/current/<region>/index.json).
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.control_plane.bill import HOURS_PER_MONTH

HOURS: Final = HOURS_PER_MONTH
"""Hours per month, as AWS counts them."""

AS_OF: Final = "October 2026"
"""Month of the AWS prices in this module, as shown in cost estimates.

The sources are the price lists AmazonEC2 (23 October 2026), AWSELB (11 September 2026) and AmazonVPC. Instance prices
in us-east-1 are from 20 July 2026.
"""

KEY_MONTH: Final = 1.0
"""Monthly price of one KMS key in US dollars (https://aws.amazon.com/kms/pricing/)."""
SECRET_MONTH: Final = 0.40
"""Monthly price of one Secrets Manager secret in US dollars (https://aws.amazon.com/secrets-manager/pricing/)."""
EKS_HOUR: Final[Mapping[str, float]] = {"standard": 0.10, "tier-xl": 0.10 + 1.65}
"""Maps each EKS tier to the hourly price of a cluster in standard support (https://aws.amazon.com/eks/pricing/)."""

EKS_EXTENDED_HOUR: Final = 0.50
"""Hourly surcharge after standard support for the cluster's version ends."""

S3_GIB_MONTH: Final = 0.023
"""Monthly price of one GiB in S3 Standard, in both regions below (https://aws.amazon.com/s3/pricing/)."""
S3_WRITE: Final = 0.005 / 1000
"""Price of one PUT or LIST request."""

MULTIPLES_OF_LARGE: Final = {"xlarge": 2, "2xlarge": 4, "4xlarge": 8, "8xlarge": 16}


@dataclass(frozen=True, kw_only=True)
class Prices:
    machine: Mapping[str, float]
    """Maps each instance type to its hourly price with Linux."""
    gateway: float
    """Hourly price of a NAT gateway, without its public address."""
    endpoint: float
    """Hourly price of an interface endpoint in one zone."""
    balancer: float
    """Hourly price of a Network Load Balancer."""
    disk: float
    """Monthly price of one GiB of gp3 storage."""
    address: float = 0.005
    """Hourly price of a public IPv4 address, which is the same in all regions."""

    def hourly(self, instance_type: str) -> float | None:
        """Return an instance type's price, or None if it is unknown. A family's prices grow with its vCPUs."""
        family, _, size = instance_type.partition(".")
        factor, large = MULTIPLES_OF_LARGE.get(size), self.machine.get(f"{family}.large")
        return self.machine.get(instance_type, factor * large if factor and large else None)


PRICES: Final[Mapping[str, Prices]] = {
    "eu-west-1": Prices(
        machine={
            "m6a.large": 0.0963,
            "m6a.xlarge": 0.1926,
            "m6g.large": 0.086,
            "m6g.medium": 0.043,
            "m6g.xlarge": 0.172,
            "m6i.large": 0.107,
            "m6i.xlarge": 0.214,
            "m7a.large": 0.1292,
            "m7a.medium": 0.0646,
            "m7a.xlarge": 0.2584,
            "m7g.large": 0.091,
            "m7g.medium": 0.0455,
            "m7g.xlarge": 0.1819,
            "m7i-flex.large": 0.10673,
            "m7i.large": 0.11235,
            "m7i.xlarge": 0.2247,
            "m8a.large": 0.13566,
            "m8a.medium": 0.06783,
            "m8g.large": 0.10004,
            "m8g.medium": 0.05002,
            "m8i.large": 0.11797,
            "t3.large": 0.0912,
            "t3.medium": 0.0456,
            "t3a.large": 0.0816,
            "t3a.medium": 0.0408,
            "t4g.large": 0.0736,
            "t4g.medium": 0.0368,
        },
        gateway=0.048,
        endpoint=0.011,
        balancer=0.0252,
        disk=0.088,
    ),
    "us-east-1": Prices(
        machine={
            "m6a.large": 0.0864,
            "m6a.xlarge": 0.1728,
            "m6g.large": 0.077,
            "m6g.medium": 0.0385,
            "m6g.xlarge": 0.154,
            "m6i.large": 0.096,
            "m6i.xlarge": 0.192,
            "m7a.large": 0.11592,
            "m7a.medium": 0.05796,
            "m7a.xlarge": 0.23184,
            "m7g.large": 0.0816,
            "m7g.medium": 0.0408,
            "m7g.xlarge": 0.1632,
            "m7i-flex.large": 0.09576,
            "m7i.large": 0.1008,
            "m7i.xlarge": 0.2016,
            "m8a.large": 0.12172,
            "m8a.medium": 0.06086,
            "m8g.large": 0.08976,
            "m8g.medium": 0.04488,
            "m8i.large": 0.10584,
            "t3.large": 0.0832,
            "t3.medium": 0.0416,
            "t3a.large": 0.0752,
            "t3a.medium": 0.0376,
            "t4g.large": 0.0672,
            "t4g.medium": 0.0336,
        },
        gateway=0.045,
        endpoint=0.010,
        balancer=0.0225,
        disk=0.08,
    ),
}

NEAREST: Final = {"us": "us-east-1", "ca": "us-east-1"}
"""Maps a region prefix, such as `us`, to the region whose prices serve as a fallback.

This module has prices for only a few regions. For a prefix that is not listed here, the fallback is eu-west-1.
"""


def for_region(region: str) -> tuple[str, Prices]:
    """Return (name of a region, AWS prices in that region).

    The returned region is `region` if this module has prices for it. Otherwise, it is a fallback region.
    """
    price_region = region if region in PRICES else NEAREST.get(region.split("-", maxsplit=1)[0], "eu-west-1")
    return price_region, PRICES[price_region]
