"""Tests of the emulated metadata service on a busy host."""

import time
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

from tests.emulation.runs.region.loop import Region


def test_concurrent_requests_share_one_emulator_lookup():
    tree = {"meta-data/mac": "02:00"}
    region = Mock(_metadata_cache={}, _metadata_locks={})
    region._powered.return_value = [Mock(id="i-1", addresses=("10.0.0.5",))]
    region._records.side_effect = lambda _: time.sleep(0.2) or tree
    with ThreadPoolExecutor(5) as pool:
        assert list(pool.map(lambda _: Region.metadata_for(region, "10.0.0.5"), range(5))) == [tree] * 5
    assert region._records.call_count == 1
