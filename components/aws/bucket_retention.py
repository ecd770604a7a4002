"""How long a stack's bucket keeps deleted data, and how much it holds as a result. Makes no API calls."""

from datetime import timedelta
from typing import Final

from kube_ha.control_plane.boot_files import is_boot_file
from kube_ha.settings.plans.scenarios import SnapshotPlan

__all__ = ["is_boot_file"]

AUDIT: Final = "audit"
BUSY_FOLDERS: Final = ("snapshots", AUDIT, "status", "machines", "settings", "clocks", "brought")
"""Folders of a cluster whose objects are large, or are replaced many times a day."""
BUSY_DAYS: Final = 3
"""Days for which S3 keeps a deleted object in `BUSY_FOLDERS`. That covers a deletion by mistake before a weekend."""
CHANGES_DAYS: Final = 2
"""Days for which S3 keeps a deleted file of the change log. Their delete markers slow down listings."""

DAY: Final = timedelta(days=1)


def default_days(plan: SnapshotPlan) -> int:
    """Return the days for which S3 keeps any other deleted object, such as recovery keys."""
    return max((tier.keep for tier in plan.tiers), default=7 * DAY).days


def stored_snapshots(plan: SnapshotPlan) -> int:
    """Return the number of snapshots that S3 bills in the long run: those of the plan, and the deleted ones."""
    kept, covered = 0.0, timedelta()
    for tier in plan.tiers:
        kept += max(tier.keep - covered, timedelta()) / tier.every
        covered = max(covered, tier.keep)
    # S3 rounds each expiry up to the next midnight, which adds half a day on average.
    return round(kept + (BUSY_DAYS + 0.5) * (DAY / plan.interval))
