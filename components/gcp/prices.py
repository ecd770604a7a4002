"""Prices of the Google Cloud resources that have a fixed hourly or monthly cost.

Prices are on-demand, in US dollars, without tax. They come from the Cloud Billing catalog, as published by
https://github.com/Cyclenerd/google-cloud-pricing-cost-calculator.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.control_plane.bill import HOURS_PER_MONTH

HOURS: Final = HOURS_PER_MONTH
"""Hours per month, as Google counts them."""

AS_OF: Final = "30 July 2026"

GKE_HOUR: Final = 0.10
"""Hourly price of a zonal or regional cluster of any size (https://cloud.google.com/kubernetes-engine/pricing)."""
GATEWAY_HOUR: Final = 0.0014
"""Hourly price of Cloud NAT for each machine that uses it."""
ADDRESS_HOUR: Final = 0.005

VCPU_MONTH: Final[Mapping[str, float]] = {
    "e2-standard": 24.46, "e2-highmem": 33.00, "e2-highcpu": 18.06,
    "n2-standard": 28.37, "n2-highmem": 38.27, "n2-highcpu": 20.94,
    "n2d-standard": 24.68, "n2d-highmem": 33.29, "n2d-highcpu": 18.22,
    "n4-standard": 33.11, "n4-highmem": 43.44, "n4-highcpu": 27.94,
    "c3-standard": 36.79, "c3-highmem": 48.29, "c3-highcpu": 31.04,
    "c4-standard": 36.07, "c4-highmem": 47.57, "c4-highcpu": 31.04,
}  # fmt: skip
"""Maps each machine type without its size, such as `e2-standard`, to the monthly price of one vCPU in us-central1.

The prices of n2 and n2d include the sustained use discount for a full month.
"""
OLDER_FAMILIES: Final = ("e2", "n2", "n2d")
"""Older machine families, which share one price factor per region.

The factor converts the price in us-central1 to the region's price. It is too high for n2d in asia-south1.
"""


@dataclass(frozen=True)
class Region:
    older: float
    """Price of the machine families e2, n2 and n2d in this region, as a multiple of their price in us-central1."""
    newer: float
    disk: float
    """Monthly price of one GB of balanced persistent disk."""


REGIONS: Final[Mapping[str, Region]] = {
    "asia-east1": Region(1.158, 1.158, 0.10),
    "asia-northeast1": Region(1.283, 1.284, 0.13),
    "asia-south1": Region(1.201, 1.040, 0.12),
    "asia-southeast1": Region(1.234, 1.234, 0.11),
    "australia-southeast1": Region(1.419, 1.250, 0.135),
    "europe-north1": Region(1.101, 1.101, 0.11),
    "europe-west1": Region(1.100, 1.101, 0.10),
    "europe-west2": Region(1.288, 1.140, 0.12),
    "europe-west3": Region(1.288, 1.180, 0.12),
    "europe-west4": Region(1.101, 1.050, 0.11),
    "europe-west6": Region(1.310, 1.310, 0.13),
    "northamerica-northeast1": Region(1.101, 1.101, 0.11),
    "southamerica-east1": Region(1.587, 1.588, 0.15),
    "us-central1": Region(1.0, 1.0, 0.10),
    "us-east1": Region(1.0, 1.0, 0.10),
    "us-east4": Region(1.126, 1.0, 0.11),
    "us-west1": Region(1.0, 1.0, 0.10),
    "us-west2": Region(1.201, 1.202, 0.12),
}


def monthly_price(machine_type: str, region: str) -> float | None:
    """Return the monthly price of a machine type, such as `e2-standard-4`, or None if the price is unknown."""
    shape, _, size = machine_type.rpartition("-")
    if shape not in VCPU_MONTH or not size.isdigit():
        return None
    prices = REGIONS[region]
    factor = prices.older if shape.split("-")[0] in OLDER_FAMILIES else prices.newer
    return VCPU_MONTH[shape] * int(size) * factor
