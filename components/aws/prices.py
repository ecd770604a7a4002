"""AWS's prices for things that cost by the hour whether they are used or not. Pure.

On-demand prices in US dollars without tax, from the lists that AWS publishes for every service and region
(https://pricing.us-east-1.amazonaws.com/offers/v1.0/aws/<service>/current/<region>/index.json).
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

HOURS: Final = 730
"""In a month, as AWS counts."""

AS_OF: Final = "October 2026"
"""AmazonEC2 of 23 October 2026, AWSELB of 11 September 2026, AmazonVPC; machines in us-east-1 are of 20 July 2026."""

KEY_MONTH: Final = 1.0
"""https://aws.amazon.com/kms/pricing/"""
SECRET_MONTH: Final = 0.40
"""https://aws.amazon.com/secrets-manager/pricing/"""
EKS_HOUR: Final[Mapping[str, float]] = {"standard": 0.10, "tier-xl": 0.10 + 1.65}
"""Tier → a cluster whose version is in standard support (https://aws.amazon.com/eks/pricing/)."""

EKS_EXTENDED_HOUR: Final = 0.50
"""On top, once the version's standard support is over."""


@dataclass(frozen=True, kw_only=True)
class Prices:
    """Of a region."""

    machine: Mapping[str, float]
    """Type → an hour of Linux."""
    gateway: float
    """An hour of a NAT gateway, without its address."""
    endpoint: float
    """An hour of an interface endpoint in one zone."""
    balancer: float
    """An hour of a network load balancer."""
    disk: float
    """A month of a GiB of gp3."""
    address: float = 0.005
    """An hour of a public IPv4 address; the same everywhere."""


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
"""Begin of a region's name → whose prices are an estimate for it; elsewhere eu-west-1's."""


def of(region: str) -> tuple[str, Prices]:
    """A region's own prices, or those that come nearest, and whose they are."""
    whose = region if region in PRICES else NEAREST.get(region.split("-", maxsplit=1)[0], "eu-west-1")
    return whose, PRICES[whose]
