import pytest

from kube_ha.local.linux import cgroups
from kube_ha.local.linux.processors import Ticks
from kube_ha.local.linux.starvation import Sample, are_starved
from kube_ha.node.base.files import write


@pytest.mark.parametrize(
    ("idle_ticks", "seconds", "expected"),
    [(0, {"a": 5.1}, True), (200, {"a": 5.1}, False), (0, {"a": 5.1, "b": 1}, False), (0, {}, False)],
)
def test_machines_starve_only_if_nothing_is_left_for_any_of_them(idle_ticks, seconds, expected):
    assert are_starved(Sample(0, Ticks(0, 0), {"a": 5}), Sample(3, Ticks(600, idle_ticks), seconds)) is expected


@pytest.mark.parametrize(
    ("hierarchy", "file", "content"),
    [("cpuacct", "cpuacct.usage", b"2000000000"), ("cpu", "cpu.stat", b"usage_usec 2000000")],
)
def test_processor_time_is_read_on_both_cgroup_versions(tmp_path, monkeypatch, hierarchy, file, content):
    monkeypatch.setattr(cgroups, "hierarchies", lambda: [tmp_path / "cpu", tmp_path / "cpuacct"])
    for name, is_idle in (("booting", b"1"), ("ready", b"0")):
        write(tmp_path / "cpu/kube-ha" / name / "cpu.idle", is_idle)
        write(tmp_path / hierarchy / "kube-ha" / name / file, content)
    assert cgroups.idle_machine_seconds() == {"booting": 2}
