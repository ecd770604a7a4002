"""Real etcd members are upgraded and downgraded by a minor version, one at a time, without losing a write."""

from collections.abc import Iterator

import pytest

from kube_ha.node.base import size
from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd import repair
from kube_ha.node.etcd.downgrade_step import TOO_NEW, prepare, was_downgraded_too_early
from kube_ha.releases import ETCD, NEWEST
from kube_ha.toolchain.tools import store, versions
from kube_ha.toolchain.tools.install import Installer
from tests.support.agent.processes import eventually
from tests.support.healing.case import case
from tests.support.healing.machines import Machines

pytestmark = pytest.mark.timeout(600)

NEW, OLD = list(ETCD)[:2]


@pytest.fixture(scope="module", autouse=True)
def _binaries() -> None:
    """Install the older etcd. The workstation has only the newest version by default."""
    with versions.use_release(NEWEST.kubernetes, OLD), store.lock(print):
        Installer().install(versions.tool("etcd"))


@pytest.fixture
def machines(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    cluster = Machines(tmp_path_factory.mktemp("versions"), count=getattr(request, "param", 3))
    yield cluster
    cluster.end()


def boot(machines: Machines, etcd: str, *names: str) -> None:
    with versions.use_release(NEWEST.kubernetes, etcd):
        machines.boot(*names)


def set_desired_version(machines: Machines, etcd: str) -> None:
    """Publish the stack's desired etcd version, as the Pulumi program does."""
    addresses = {member.name: member.address for member in machines.members}
    machines.objects[size.KEY] = (size.Size(masters=3, members=addresses, etcd=etcd).encode(), f"etcd-{etcd}")


def replace(machines: Machines, name: str, etcd: str, *, empty: bool = False) -> None:
    """Replace a machine as a rolling update does: leave the cluster, and boot with the given etcd version."""
    context = machines.machines[name]

    def ready() -> bool:
        try:
            prepare(context)
        except NotYetError:
            return False
        return True

    eventually(ready, f"etcd {etcd} can open the data of {name}")
    machines.agents[name].closed = True
    machines.agents[name].thread.join(30)
    machines.steps[name].leave(context)
    machines.die(name)
    if empty:
        machines.wipe(name)
    boot(machines, etcd, name)
    machines.heal()


def start_cluster(machines: Machines, etcd: str) -> None:
    """Start a healthy cluster with the given etcd version."""
    set_desired_version(machines, etcd)
    boot(machines, etcd)
    machines.heal()


def running_versions(machines: Machines) -> set[str]:
    return {machines.status(name).version for name in machines.names}


def storage_versions(machines: Machines) -> set[str]:
    """Return the members' storage versions: the oldest etcd versions that can open their data."""
    return {machines.status(name).storage_version for name in machines.names}


@pytest.mark.parametrize(("before", "after"), [(OLD, NEW), (NEW, OLD)], ids=["up", "back"])
def test_minor_version_is_changed_one_member_at_a_time(before: str, after: str, machines: Machines) -> None:
    start_cluster(machines, before)
    with case(machines, f"etcd {before}", f"the stack wants {after}", f"all have {after}"):
        set_desired_version(machines, after)
        for name in machines.names:
            replace(machines, name, after)
    assert running_versions(machines) == {ETCD[after]}
    eventually(lambda: storage_versions(machines) == {f"{after}.0"}, "the data is in the format of its version")


@pytest.mark.parametrize("lost", ["member-1", "member-2"])
def test_downgrade_survives_a_lost_disk(lost: str, machines: Machines) -> None:
    """etcd lets no member join while a downgrade is enabled."""
    start_cluster(machines, NEW)
    with case(machines, f"etcd {NEW}", f"{lost} loses its disk in a downgrade to {OLD}", f"all have {OLD}"):
        set_desired_version(machines, OLD)
        for name in machines.names:
            replace(machines, name, OLD, empty=name == lost)
    assert running_versions(machines) == {ETCD[OLD]}


@pytest.mark.parametrize("disk", ["stays", "is lost"])
def test_downgrade_survives_a_machine_that_dies_before_it_is_enabled(disk: str, machines: Machines) -> None:
    start_cluster(machines, NEW)
    eventually(lambda: storage_versions(machines) == {f"{NEW}.0"}, "the data is in the newer format")
    with case(machines, f"etcd {NEW}", f"a member gets {OLD} unprepared, its disk {disk}", f"all have {OLD}"):
        set_desired_version(machines, OLD)
        machines.die("member-1")
        if disk == "is lost":
            machines.wipe("member-1")
        boot(machines, OLD, "member-1")
        machines.heal()
        for name in machines.names[1:]:
            replace(machines, name, OLD)
    assert running_versions(machines) == {ETCD[OLD]}


def test_downgrade_can_be_reversed(machines: Machines) -> None:
    start_cluster(machines, NEW)
    with case(machines, f"etcd {NEW}", f"a downgrade to {OLD} is reversed after one member", f"all have {NEW}"):
        set_desired_version(machines, OLD)
        replace(machines, "member-1", OLD)
        set_desired_version(machines, NEW)
        replace(machines, "member-1", NEW)
    assert running_versions(machines) == {ETCD[NEW]}


def test_etcd_version_that_cannot_open_the_data_leaves_it_intact(machines: Machines, monkeypatch) -> None:
    """The stack does not want the older version, so the member serves again with the newer version."""
    examined_logs = []

    def examine(context, output):
        must_rebuild = was_downgraded_too_early(context, output)
        examined_logs.append(output)
        return must_rebuild

    monkeypatch.setattr(repair, "was_downgraded_too_early", examine)
    start_cluster(machines, NEW)
    with case(machines, f"etcd {NEW}", f"a member gets {OLD} unprepared, then {NEW} again", "three voters"):
        before = machines.listed("member-2")
        machines.die("member-1")
        boot(machines, OLD, "member-1")
        # By the second examination, the agent has acted on the first.
        eventually(lambda: len(list(filter(TOO_NEW.search, examined_logs))) > 1, "the agent examines etcd's exit")
        assert machines.serving("member-2")
        machines.die("member-1")
        boot(machines, NEW, "member-1")
        machines.heal()
    assert machines.listed("member-2") == before


@pytest.mark.parametrize("machines", [1], indirect=True, ids=["one member"])
def test_only_member_that_dies_in_a_downgrade_recovers_as_the_manual_says(machines: Machines) -> None:
    """docs/upgrades.md: return to the newer version, then start the downgrade again."""
    start_cluster(machines, NEW)
    eventually(lambda: storage_versions(machines) == {f"{NEW}.0"}, "the data is in the newer format")
    with case(machines, f"one member with {NEW}", f"{OLD} unprepared, {NEW}, then {OLD}", f"it has {OLD}"):
        set_desired_version(machines, OLD)
        machines.die("member-1")
        boot(machines, OLD, "member-1")
        machines.await_said("member-1", "etcd cannot start, because a newer etcd version wrote this data")
        for version in (NEW, OLD):
            set_desired_version(machines, version)
            replace(machines, "member-1", version)
            assert running_versions(machines) == {ETCD[version]}
