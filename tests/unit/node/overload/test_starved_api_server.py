"""An API server can lack memory without being killed."""

from types import SimpleNamespace

import pytest

from kube_ha.node.overload import memory_kills, subjects
from tests.support.agent.recorded import only_master

KILL = "6,1,1000000,-;oom-kill:constraint=CONSTRAINT_NONE,task_memcg=/kubepods,task=coredns,pid=7"


@pytest.mark.parametrize(
    ("records", "responses", "expected"),
    [([KILL], [], [30, 600]), ([KILL], [600], [30]), ([KILL], [2, 10, 30], []), ([], [], [])],
    ids=["stays silent", "recovers", "fails much later", "no kill"],
)
def test_silent_api_server_lacks_memory_only_after_a_kill(tmp_path, monkeypatch, records, responses, expected):
    context, kills, log, found = only_master(tmp_path), memory_kills.MemoryKills(), iter(records), []
    context.paths.authority.parent.mkdir(parents=True, exist_ok=True)
    context.paths.authority.touch()
    monkeypatch.setattr(kills, "_new_records", lambda _: log)
    monkeypatch.setattr(memory_kills, "time", SimpleNamespace(monotonic=lambda: now))
    monkeypatch.setattr(memory_kills, "can_authorize", lambda *_: now in responses or None)
    for now in (2, 10, 30, 600, 2000):
        kills.check(context)
        found += [now] * (subjects.MEMORY in context.warnings)
    assert found == expected
