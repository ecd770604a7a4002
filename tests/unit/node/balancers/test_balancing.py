"""Rendered HAProxy and Keepalived configuration, and the failover times that it guarantees."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.node.balancers import envoy, haproxy, keepalived, nginx
from kube_ha.node.base.machine import Etcd, Machine, Peer, Role
from kube_ha.node.base.timeouts import ETCD_PROXY, ETCD_READY_SECONDS, FRONT, VRRP_ADVERTISEMENT_SECONDS
from kube_ha.node.etcd import local_proxy
from tests.support.rendering.balancing import options
from tests.support.rendering.fixtures import BALANCERS, MASTERS, STACKS, ZONES, document

LONGEST_ELECTION_MS = 2 * 500
"""Members wait one to two election timeouts for a heartbeat."""


def test_every_master_is_a_backend_with_a_readiness_check(balancer: Machine) -> None:
    configuration = haproxy.render(balancer)
    assert {words[2] for words in options(configuration, "server")} == {f"{m.address}:6443" for m in MASTERS}
    assert "option httpchk GET /readyz?exclude=etcd\n" in configuration
    assert "check-ssl" in options(configuration, "default-server")[0]


def test_connection_errors_mark_a_backend_down_before_the_health_check(balancer: Machine) -> None:
    words, _ = options(haproxy.render(balancer), "default-server")
    assert " ".join(words).endswith("observe layer4 error-limit 3 on-error mark-down")
    assert FRONT.timeout_connect < FRONT.inter * FRONT.fall / FRONT.errors  # type: ignore[operator]


@pytest.mark.parametrize("configuration", ["front", "passthrough"])
def test_retries_are_redispatched_and_all_servers_are_backups(configuration: str, balancer: Machine) -> None:
    text = haproxy.render(balancer) if configuration == "front" else local_proxy.render(STACKS["production"])
    assert "option redispatch 1" in text
    lines = options(text, "server")
    backups = {words[2] for words in lines if "backup" in words and "no-check" in words}
    assert backups == {words[2] for words in lines if "backup" not in words}
    assert "option allbackups" in text


def test_dead_master_is_down_in_1500_ms_and_dead_member_in_1000_ms() -> None:
    assert FRONT.inter * FRONT.fall <= 1500
    assert ETCD_PROXY.inter * ETCD_PROXY.fall + ETCD_PROXY.timeout_check <= 1000


def test_master_that_hangs_during_a_check_is_down_in_2500_ms() -> None:
    assert FRONT.timeout_check + (FRONT.fall - 1) * (FRONT.fastinter + FRONT.timeout_connect) <= 2500


def test_leaderless_master_is_down_in_4_s_but_survives_an_election() -> None:
    """The check timeout must exceed the API server's etcd timeout, so that the check gets a response."""
    assert FRONT.timeout_check > ETCD_READY_SECONDS * 1000
    assert FRONT.inter + FRONT.fall * (ETCD_READY_SECONDS * 1000 + FRONT.fastinter) <= 4100
    assert (FRONT.fall - 1) * (ETCD_READY_SECONDS * 1000 + FRONT.fastinter) > 2 * LONGEST_ELECTION_MS


def test_local_etcd_proxy_check_ignores_elections_and_alarms() -> None:
    """Linearizable reads fail on every member during an election, and alarms apply to all members at once."""
    checks = [words for words in options(local_proxy.render(STACKS["production"]), "option") if words[1] == "httpchk"]
    assert checks == [["option", "httpchk", "GET", "/readyz?exclude=linearizable_read&exclude=data_corruption"]]


def test_stacked_master_prefers_its_own_etcd_member() -> None:
    servers = options(local_proxy.render(STACKS["production"]), "server")
    assert servers[0] == ["server", "master-2", "10.77.2.21:2379"]
    assert len([words for words in servers if "no-check" not in words]) == 3


@given(here=st.sampled_from(ZONES), members=st.lists(st.sampled_from(ZONES), min_size=1, max_size=7))
def test_local_etcd_proxy_lists_all_members_with_its_own_zone_first(here: str, members: list[str]) -> None:
    peers = tuple(Peer(name=f"m{i}", zone=zone, address=f"10.0.0.{i}") for i, zone in enumerate(members))
    machine = STACKS["critical"].model_copy(
        update={"zone": here, "etcd": Etcd(members=peers, heartbeat_ms=40, election_ms=400)}
    )
    ordered = local_proxy.preferred_members(machine)
    same_zone = [peer.zone == here for peer in ordered]
    assert same_zone == sorted(same_zone, reverse=True)
    assert set(ordered) == set(peers)


def test_vrrp_failover_fits_in_the_takeover_time(balancer: Machine) -> None:
    second = keepalived.render(document(Role.BALANCER, BALANCERS[1]))
    priorities = [int(options(text, "priority")[0][1]) for text in (keepalived.render(balancer), second)]
    skew = (256 - (min(priorities) - keepalived.PRIORITY_PENALTY)) / 256 * VRRP_ADVERTISEMENT_SECONDS
    assert 3 * VRRP_ADVERTISEMENT_SECONDS + skew < keepalived.TAKEOVER_SECONDS < 1


@pytest.mark.parametrize("peer", BALANCERS, ids=lambda peer: peer.name)
def test_returning_balancer_does_not_preempt_the_virtual_address(peer: Peer) -> None:
    text = keepalived.render(document(Role.BALANCER, peer))
    assert options(text, "nopreempt")
    assert options(text, "state") == [["state", "BACKUP"]]
    assert options(text, "vrrp_higher_prio_send_advert") == [["vrrp_higher_prio_send_advert", "true"]]


def test_partitioned_balancer_loses_priority_to_its_peer() -> None:
    """After a partition, both balancers have the virtual address. The higher priority keeps it."""
    texts = [keepalived.render(document(Role.BALANCER, peer)) for peer in BALANCERS]
    priorities = [int(options(text, "priority")[0][1]) for text in texts]
    for text in texts:
        assert options(text, "reaches_no_master") == [
            ["reaches_no_master", "weight", f"-{keepalived.PRIORITY_PENALTY}"]
        ]
        assert keepalived.NO_BACKEND_FILE in text
    assert max(priorities) - keepalived.PRIORITY_PENALTY < min(priorities)
    assert min(priorities) - keepalived.PRIORITY_PENALTY > 0


def test_balancer_releases_the_virtual_address_when_haproxy_stops(balancer: Machine) -> None:
    assert keepalived.STATE in keepalived.render(balancer)
    unit = keepalived.balancer_service()
    assert f"ExecStartPost=/bin/sh -c 'echo 0 > {keepalived.STATE}'" in unit
    assert f"ExecStopPost=/bin/sh -c 'echo 1 > {keepalived.STATE}'" in unit


def test_loopback_copy_of_the_virtual_address_is_hidden_and_flushed(
    balancer: Machine,
) -> None:
    before, _, _ = keepalived.service(balancer).partition("ExecStart=")
    assert "net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2" in before
    assert "ip address flush dev lo to 10.77.0.10\n" in before


def test_unicast_peers_exclude_the_balancer_itself(balancer: Machine) -> None:
    text = keepalived.render(balancer)
    peers = text.partition("unicast_peer {")[2].partition("}")[0].split()
    assert peers == [BALANCERS[1].address]


def test_unknown_balancer_is_rejected(balancer: Machine) -> None:
    with pytest.raises(ValueError, match="balancer-9 is not one of the balancers balancer-1, balancer-2"):
        keepalived.render(balancer.model_copy(update={"name": "balancer-9"}))


STATISTICS = """\
# pxname,svname,status,check_status,
api,FRONTEND,OPEN,,
masters,master-1,UP,L7OK,
masters,master-2,DOWN,L4TOUT,
masters,master-3,UP 1/2,* L7OK,
masters,master-4,UP,INI,
masters,BACKEND,UP,,
"""


def test_server_counts_as_up_only_after_its_first_check() -> None:
    assert haproxy.up_servers(STATISTICS) == ["master-1", "master-3"]


def test_every_proxy_reports_its_state_to_keepalived_like_haproxy(balancer: Machine) -> None:
    state_lines = [line for line in keepalived.balancer_service().splitlines() if keepalived.STATE in line]
    assert len(state_lines) == 2
    for unit in (nginx.service(), envoy.service(balancer)):
        assert [line for line in unit.splitlines() if keepalived.STATE in line] == state_lines


def test_only_the_users_own_servers_announce_the_address_often():
    balancer = document(Role.BALANCER, BALANCERS[0])
    texts = map(keepalived.render, (balancer, balancer.model_copy(update={"role": Role.MASTER})))
    assert [options(text, "vrrp_garp_master_refresh")[0][1] for text in texts] == ["60", "3"]
