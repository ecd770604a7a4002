"""The route that drops packets for unknown pods costs the agent's loop few requests to the cloud."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes import master
from tests.support.agent.recorded import first_master


def test_it_is_asked_for_once_a_minute_until_it_is_made(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    context, clock, asked = first_master(tmp_path), Mock(), Mock(side_effect=[CloudError("no answer"), None])
    monkeypatch.setattr(master, "time", clock)
    monkeypatch.setattr(context.cloud, "blackhole", asked)
    blackhole = master.Blackhole()
    for now, requests in ((0, 1), (1, 1), (59, 1), (60, 2), (61, 2), (3600, 2)):
        clock.monotonic.return_value = now
        blackhole.ensure(context)
        assert asked.call_count == requests, f"after {now} s"
