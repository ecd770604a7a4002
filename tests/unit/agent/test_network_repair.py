"""The agent restores kernel settings, the CNI configuration and the route to its own pods."""

import json
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.node.agent.kubernetes import pod_network
from kube_ha.node.agent.machine.network_repair import NetworkRepair
from kube_ha.node.agent.step import Context, StepError
from kube_ha.node.etcd import etcd
from kube_ha.node.kubernetes import cni
from tests.support.agent.recorded import cloud_of, only_master

OWN_PODS = "10.244.1.0/24"


@pytest.fixture
def log() -> Mock:
    return Mock()


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch) -> Mock:
    monkeypatch.setattr(subprocess, "run", run := Mock())
    return run


@pytest.fixture
def context(tmp_path: Path, log: Mock, run: Mock) -> Context:
    result = only_master(tmp_path)
    result.log, result.booted = log, True
    return result


def create(file: Path, text: str = "") -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    return file


def test_sysctls_of_a_unit_are_kept_only_on_machines_with_that_unit(context: Context, tmp_path: Path) -> None:
    names = ("tcp_retries2", "conf/all/arp_ignore", "ip_forward")
    files, step = [create(tmp_path / "proc/sys/net/ipv4" / name, "15\n") for name in names], NetworkRepair()
    create(context.paths.units / etcd.UNIT)
    step.look(context)
    assert [file.read_text().strip() for file in files] == ["4", "15", "1"]


def test_only_a_module_that_was_loaded_is_loaded_again(context: Context, tmp_path: Path, run: Mock) -> None:
    file, step = create(tmp_path / "proc/sys/net/bridge/bridge-nf-call-iptables", "1"), NetworkRepair()
    step.look(context)
    file.unlink()
    step.look(context)
    assert [call.args for call in run.call_args_list] == [(("modprobe", "br_netfilter"),)]
    run.side_effect = subprocess.CalledProcessError(1, "modprobe", stderr="not permitted")
    with pytest.raises(StepError, match="`modprobe br_netfilter` failed: not permitted"):
        step.look(context)


def test_bridge_is_deleted_only_when_the_pod_range_changes(context: Context, tmp_path: Path, run: Mock) -> None:
    """Deleting the bridge disconnects every pod. Here the overlay interface is missing, and its MTU must stay."""
    conflist = cni.render(OWN_PODS, context.machine.kubernetes.pod_cidr, 1450)
    file = create(tmp_path / cni.CONFIGURATION.lstrip("/"), json.dumps({**conflist, "altered": True}))
    pod_network.configure(context, OWN_PODS)
    assert (json.loads(file.read_text()), run.call_count) == (conflist, 0)
    pod_network.configure(context, "10.244.2.0/24")
    assert run.call_args.args == (["ip", "link", "delete", cni.BRIDGE],)


def test_lost_route_to_the_nodes_own_pods_is_restored_and_logged(context: Context, log: Mock) -> None:
    pod_network.configure(context, OWN_PODS)
    log.reset_mock()
    pod_network.configure(context, OWN_PODS)
    log.assert_not_called()
    cloud_of(context).network.clear()
    pod_network.configure(context, OWN_PODS)
    assert OWN_PODS in context.cloud.routes()
    assert "restored the route" in log.call_args.args[1]
