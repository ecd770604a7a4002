"""Wait for newly granted permissions and newly enabled cloud APIs to take effect.

A cloud reports such a change as complete before it has reached all of the cloud's servers.
"""

import asyncio
from datetime import UTC, datetime

import pulumi


async def wait_for_propagation(since: datetime, seconds: int, condition: str) -> None:
    """Wait until `seconds` after `since`, the time of a change in the cloud, so that the change can take effect.

    In later Pulumi updates that time has already passed, so they do not wait. `condition` is shown in the log.
    """
    remaining = seconds - (datetime.now(UTC) - since).total_seconds()
    if remaining > 0:
        pulumi.log.info(f"waiting {remaining:.0f} s until {condition}", ephemeral=True)
        await asyncio.sleep(remaining)
