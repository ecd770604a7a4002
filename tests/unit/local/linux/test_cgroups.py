"""A machine's cgroup gets the controllers that the kubelet needs, on cgroup v1 and v2."""

import pytest

from kube_ha.local.linux import cgroups


@pytest.fixture
def unified(tmp_path, monkeypatch):
    """Return a directory that is listed as the only cgroup hierarchy."""
    (tmp_path / "mounts").write_text(f"proc /proc proc rw 0 0\ncgroup2 {tmp_path} cgroup2 rw,nsdelegate 0 0\n")
    monkeypatch.setattr(cgroups, "MOUNTS", tmp_path / "mounts")
    return tmp_path


def test_a_missing_controller_is_refused_before_a_group_is_made(unified):
    (unified / "cgroup.controllers").write_text("cpuset cpu io pids\n")
    with pytest.raises(cgroups.ControllerError, match="no cgroup controller memory"):
        cgroups.create("machine", 64)
    assert not (unified / cgroups.PARENT).exists()


def test_a_container_on_v2_finds_its_memory_limit_in_its_own_cgroup(unified):
    machine = unified / cgroups.PARENT / "machine"
    (machine / "payload/kubepods").mkdir(parents=True)
    for group, limit in (("", "2147483648\n"), ("payload", "max\n"), ("payload/kubepods", "1024\n")):
        (machine / group / "memory.max").write_text(limit)
    cgroups.show_memory_limit("machine")
    assert (machine / "payload/memory.max").read_text() == "2147483648\n"
    assert (machine / "payload/kubepods/memory.max").read_text() == "1024\n"


def test_controllers_of_v1_hierarchies_count(unified):
    (unified / "cgroup.controllers").write_text("pids\n")
    with (unified / "mounts").open("a") as mounts:
        mounts.write("cgroup /a cgroup rw,cpu,cpuacct 0 0\ncgroup /b cgroup rw,memory 0 0\n")
    assert cgroups.missing_controllers() == ("cpuset",)
