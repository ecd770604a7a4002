"""The order of a rollout's requests, with hosts that only record them."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from kube_ha.hosts import removal, rollout, waiting
from kube_ha.hosts.fleet import Fleet, Host, Inventory
from kube_ha.hosts.session import Session
from kube_ha.hosts.ssh import HostError, Target
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.backup import sealing
from kube_ha.node.base.cloud import CloudError, NotFoundError
from kube_ha.node.hosts.release import Entry, HostRole, Roster
from kube_ha.node.hosts.store.copies import snapshots_to_delete
from kube_ha.node.verify import roll_state

READY = {"machine": "", "incarnation": "", "phase": "ready", "ready": True, "template": "new", "message": "healthy"}
BLANK = {"release": "", "switching": False, "agent": None, "has_etcd_data": False}
RUNNING = {**BLANK, "release": "new", "agent": READY, "has_etcd_data": True}


def entry(name, address=None):
    return Entry(name=name, address=address or name, role=HostRole.CONTROL_PLANE, member=True, release="new")


class Hosts:
    def __init__(self, monkeypatch):
        self.statuses, self.requests, self.blocked, self.has_store = {}, [], [], False
        self.holders = "a"
        monkeypatch.setattr(Session, "call", lambda session, method, **_: self.call(session.name, method))
        monkeypatch.setattr(waiting, "POLL_SECONDS", 0)
        monkeypatch.setattr(rollout, "SILENT_AGENT_SECONDS", 0)

    def call(self, name, method):
        self.requests.append((name, method))
        if method == "switch":
            self.statuses[name] = RUNNING
        self.has_store |= method == "found_store"
        if method == "store_members" and not self.has_store:
            raise CloudError("no quorum")
        if method == "holds_virtual_address":
            return name in self.holders
        if method == "get":
            raise NotFoundError
        return {"status": self.statuses[name], "blocked_ports": self.blocked, "sync_milliseconds": 1}.get(method, [1])

    def run(self, *, is_first, **statuses):
        self.statuses = statuses
        hosts = (
            Host(**entry(name).model_dump(), target=Target(name=name, destination=name), ports=("tcp/6443",))
            for name in statuses
        )
        fleet = Fleet(Inventory(uid="u", hosts=tuple(hosts)))
        rollout.Rollout(fleet, rollout.Goal(size="{}"), Reporter(print, print)).run(is_first=is_first)

    def asked_to(self, method):
        return sorted(name for name, requested in self.requests if requested == method)


@pytest.fixture
def hosts(monkeypatch):
    return Hosts(monkeypatch)


def test_the_first_rollout_founds_the_store_on_all_hosts_before_any_starts(hosts):
    hosts.run(is_first=True, a=BLANK, b=BLANK, c=BLANK)
    assert [method for _, method in hosts.requests if method in ("found_store", "switch")] == [
        *["found_store"] * 3, *["switch"] * 3,
    ]  # fmt: skip


@pytest.mark.parametrize(("is_first", "third"), [(False, BLANK), (False, RUNNING), (True, RUNNING)])
def test_a_store_without_a_quorum_is_never_founded_again(hosts, is_first, third):
    with pytest.raises(HostError, match="kube-ha restore"):
        hosts.run(is_first=is_first, a=BLANK, b=BLANK, c=third)
    assert hosts.asked_to("found_store") == hosts.asked_to("switch") == hosts.asked_to("stop") == []


def test_only_a_reinstalled_host_is_started(hosts):
    hosts.has_store = True
    hosts.run(is_first=False, a=BLANK, b=RUNNING, c=RUNNING)
    assert (hosts.asked_to("switch"), hosts.asked_to("found_store")) == (["a"], [])


def test_a_host_whose_agent_cannot_start_is_switched_from_the_workstation(hosts):
    hosts.has_store = True
    hosts.run(is_first=False, a=RUNNING, b={**RUNNING, "release": "bad", "agent": None}, c=RUNNING)
    assert hosts.asked_to("switch") == ["b"]


def test_a_host_whose_application_checks_fail_ends_the_rollout_with_the_cause(hosts, monkeypatch):
    monkeypatch.setattr(roll_state, "REPAIR_SECONDS", 0)
    hosts.has_store = True
    stopped = {**RUNNING, "agent": {**READY, "message": roll_state.failure_text("DNS is down")}}
    waiting_host = {**RUNNING, "release": "old", "agent": {**READY, "template": "old"}}
    with pytest.raises(HostError, match="a: the update stopped at this machine, because DNS is down"):
        hosts.run(is_first=False, a=stopped, b=waiting_host, c=waiting_host)


def test_a_failure_from_an_earlier_update_does_not_end_the_update_that_repairs_it(hosts, monkeypatch):
    hosts.has_store, call = True, hosts.call

    def repair_soon(name, method):
        if hosts.requests.count(("a", "status")) > 3:
            hosts.statuses["a"] = RUNNING
        return call(name, method)

    monkeypatch.setattr(hosts, "call", repair_soon)
    hosts.run(is_first=False, a={**RUNNING, "agent": {**READY, "message": roll_state.failure_text("DNS is down")}})
    assert hosts.statuses["a"] == RUNNING


def test_a_blocked_port_stops_the_rollout_before_any_host_starts(hosts, monkeypatch):
    monkeypatch.setattr(rollout.Firewalls, "instructions", lambda _, listed: (f"open {host.name}" for host in listed))
    hosts.blocked = [["b", "tcp", 2380], ["b", "udp", 8472]]
    with pytest.raises(HostError, match=r"a cannot reach b on tcp/2380, udp/8472\n(.*\n)*open b\n"):
        hosts.run(is_first=True, a=BLANK, b=BLANK, c=BLANK)
    assert hosts.asked_to("switch") == []


@pytest.mark.parametrize(
    ("failures", "is_blamed"),
    [("aca", False), ("a", False), ("aa", True)],
    ids=["service down", "service just started", "firewall"],
)
def test_a_firewall_is_blamed_only_for_a_port_whose_service_runs(hosts, monkeypatch, failures, is_blamed):
    """`failures` has the name of a host for each of its attempts to reach the API server of `c` that fails."""
    hosts.has_store, remaining, port = True, list(failures), ("c", "tcp", 6443)

    def call(session, method, ports=(), **_):
        if method == "blocked_ports" and port in ports and session.name in remaining:
            remaining.remove(session.name)
            return [port]
        return hosts.call(session.name, method)

    monkeypatch.setattr(Session, "call", call)
    monkeypatch.setattr(rollout.Firewalls, "instructions", lambda *_: ())
    with pytest.raises(HostError, match="a cannot reach c on tcp/6443") if is_blamed else nullcontext():
        hosts.run(is_first=False, a=BLANK, b=RUNNING, c=RUNNING)
    assert hosts.asked_to("switch") == ([] if is_blamed else ["a"])


def test_several_holders_of_the_virtual_address_fail_the_rollout(hosts, monkeypatch):
    monkeypatch.setattr(rollout, "VRRP_SECONDS", 0)
    hosts.holders = "ac"
    with pytest.raises(HostError, match=r"a, c: these hosts all hold the virtual address\nAllow VRRP"):
        hosts.run(is_first=True, a=BLANK, b=BLANK, c=BLANK)


def test_the_timeout_factor_lengthens_a_wait(monkeypatch):
    seconds = iter(range(100))
    monkeypatch.setattr(waiting, "time", SimpleNamespace(monotonic=lambda: next(seconds)))
    monkeypatch.setattr(waiting, "POLL_SECONDS", 0)
    monkeypatch.setenv("KUBE_HA_TIMEOUT_FACTOR", "3")
    with pytest.raises(HostError, match="no progress for 30 s"):
        Reporter(print, print).wait(lambda: {"a": "starting"}, "", 10)
    assert next(seconds) > 30
    monkeypatch.setenv("KUBE_HA_TIMEOUT_FACTOR", "slow")
    with pytest.raises(HostError, match="KUBE_HA_TIMEOUT_FACTOR=slow is invalid"):
        Reporter(print, print).wait(dict, "")


def test_a_removed_host_stays_until_it_has_left_but_a_moved_host_does_not():
    published = Roster(hosts=(entry("a"), entry("b"), entry("c")), leaving=(entry("x"),))
    wanted = Roster(hosts=(entry("a", "moved"), entry("b"), entry("d")))
    assert removal.with_leaving(wanted, published).addresses == {"moved", "b", "c", "d", "x"}


def test_thinning_keeps_the_oldest_and_the_newest_snapshots():
    sizes = dict.fromkeys("0123456789", 10)
    assert snapshots_to_delete(sizes, disk_bytes=1000, free_bytes=200) == []
    assert snapshots_to_delete(sizes, disk_bytes=1000, free_bytes=189) == ["1", "3"]
    assert snapshots_to_delete(sizes, disk_bytes=1000, free_bytes=0) == ["1", "3", "5"]


def test_snapshots_are_kept_if_other_data_fills_the_disk():
    assert snapshots_to_delete(dict.fromkeys("0123456789", 10), disk_bytes=10_000, free_bytes=0) == []


def test_sealed_keys_open_only_with_their_passphrase():
    sealed = sealing.seal(b"the keys", "right")
    assert b"the keys" not in sealed
    assert sealing.unseal(sealed, "right") == b"the keys"
    with pytest.raises(CloudError, match="passphrase"):
        sealing.unseal(sealed, "wrong")
