"""Azure prices of the resources that are billed by time, whether or not they are used.

Prices are pay-as-you-go, in US dollars, without tax (https://prices.azure.com/api/retail/prices).
"""

import re
from collections.abc import Mapping
from typing import Final

from kube_ha.control_plane.bill import HOURS_PER_MONTH

HOURS: Final = HOURS_PER_MONTH
"""Hours per month, as Azure counts them."""

AS_OF: Final = "June 2026"
"""Month of the Azure prices in this module, as shown in cost estimates.

VM prices are from the list of 18 June 2026 in Microsoft's karpenter-provider-azure project.
"""

TIER_HOUR: Final[Mapping[str, float]] = {"Free": 0, "Standard": 0.10}
"""Hourly price of a cluster in each AKS tier."""
BALANCER_HOUR: Final = 0.025
"""Hourly price of a Standard load balancer with up to five rules."""
ADDRESS_HOUR: Final = 0.005
DISK_MONTH: Final = 19.71
"""Monthly price of a 128 GiB Premium SSD (P10) in eastus. Other regions cost a few percent more."""

SERIES: Final = ("Dds_v5", "Dds_v6", "Dads_v6")
CORE_HOUR: Final[Mapping[str, tuple[float, ...]]] = {
    "australiaeast": (0.071, 0.07775, 0.0715),
    "brazilsouth": (0.09, 0.09925, 0.0915),
    "canadacentral": (0.063, 0.0695, 0.06375),
    "centralindia": (0.061, 0.0655, 0.037),
    "centralus": (0.06375, 0.0705, 0.0645),
    "eastasia": (0.0775, 0.08575, 0.079),
    "eastus": (0.0565, 0.06225, 0.057),
    "eastus2": (0.0565, 0.06225, 0.057),
    "francecentral": (0.066, 0.07275, 0.067),
    "germanywestcentral": (0.068, 0.0745, 0.069),
    "israelcentral": (0.066, 0.07275, 0.0815),
    "italynorth": (0.066, 0.07275, 0.067),
    "japaneast": (0.073, 0.0805, 0.07425),
    "koreacentral": (0.0695, 0.0765, 0.07025),
    "northeurope": (0.063, 0.0695, 0.06375),
    "norwayeast": (0.07475, 0.089, 0.0815),
    "polandcentral": (0.068, 0.0745, 0.069),
    "southafricanorth": (0.075, 0.08275, 0.07625),
    "southcentralus": (0.06775, 0.07475, 0.06825),
    "southeastasia": (0.0705, 0.07775, 0.0715),
    "spaincentral": (0.063, 0.0695, 0.067),
    "swedencentral": (0.06, 0.06625, 0.061),
    "switzerlandnorth": (0.07475, 0.08275, 0.0815),
    "uaenorth": (0.06925, 0.0765, 0.07025),
    "uksouth": (0.0655, 0.072, 0.06625),
    "westeurope": (0.068, 0.0745, 0.069),
    "westus2": (0.0565, 0.06225, 0.057),
    "westus3": (0.0565, 0.06225, 0.057),
}
"""Maps each Azure region to the hourly prices of one Linux vCPU.

Each tuple has one price per VM series, in the same order as the `SERIES` constant. A VM's price is proportional to its
number of vCPUs.
"""

SIZE: Final = re.compile(r"Standard_(D)(\d+)(a?ds_v\d+)")


def parse_size(node_type: str) -> tuple[str, int]:
    """Return the series and vCPU count of a VM size, such as `("Dds_v5", 4)` for `Standard_D4ds_v5`.

    Return `("", 0)` if this module has no prices for the series.
    """
    match = SIZE.fullmatch(node_type)
    series = f"{match[1]}{match[3]}" if match else ""
    return (series, int(match[2])) if match and series in SERIES else ("", 0)


def hourly_price(node_type: str, region: str) -> float | None:
    series, cores = parse_size(node_type)
    return CORE_HOUR[region][SERIES.index(series)] * cores if series else None
