"""Wait for new permissions and APIs to propagate. Clouds report them as ready before all their servers have them."""

import asyncio
from datetime import UTC, datetime

import pulumi


async def wait_for_propagation(since: datetime, seconds: int, condition: str) -> None:
    """Wait until `seconds` have passed after `since`. In practice, only the update that created the resource waits."""
    remaining = seconds - (datetime.now(UTC) - since).total_seconds()
    if remaining > 0:
        pulumi.log.info(f"waiting {remaining:.0f} s until {condition}", ephemeral=True)
        await asyncio.sleep(remaining)
