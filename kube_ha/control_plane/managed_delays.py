"""Wait for newly granted permissions and newly enabled cloud APIs to take effect.

A cloud reports such a change as complete before it has reached all of the cloud's servers.
"""

import asyncio
from datetime import UTC, datetime

import pulumi


async def wait_for_propagation(since: datetime, seconds: int, condition: str) -> None:
    """Wait for a change in the cloud, such as a new permission, to take effect.

    The change was made at `since`, and the wait ends `seconds` after that time. Later Pulumi updates therefore do not
    wait again. `condition` is the text for the log message.
    """
    remaining = seconds - (datetime.now(UTC) - since).total_seconds()
    if remaining > 0:
        pulumi.log.info(f"waiting {remaining:.0f} s until {condition}", ephemeral=True)
        await asyncio.sleep(remaining)
