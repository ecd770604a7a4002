"""The approval of joining workers, and the protection of the control plane's ports, in a real API server."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from unittest.mock import Mock

import pytest

from kube_ha.node.addons import external_addresses, installation
from kube_ha.node.base.cloud import KnownMachine
from kube_ha.node.base.step import StepError
from kube_ha.node.hosts import layout
from kube_ha.node.kubernetes.api.kubectl import KubectlError
from kube_ha.node.workers import bootstrap_token, joining_workers
from kube_ha.node.workers.join_requests import AUTO_APPROVAL
from kube_ha.node.workers.joining_workers import JoiningWorkers
from tests.support import certificate_requests
from tests.support.agent.kubeadm import run_phase, with_kubeadm
from tests.support.agent.processes import eventually
from tests.support.agent.recorded import only_master

TOKEN = "abcdef.0123456789abcdef"  # noqa: S105
AS_TOKEN = ("--as=system:bootstrap:abcdef", f"--as-group={bootstrap_token.GROUP}")
BINDING = ("clusterrolebinding", AUTO_APPROVAL["metadata"]["name"])


@pytest.fixture
def context(private_api, tmp_path, monkeypatch):
    context = only_master(tmp_path)
    with_kubeadm(context, private_api, monkeypatch)
    monkeypatch.setattr(joining_workers, "local_kubectl", lambda _: private_api.kubectl)
    context.log, context.watched_nodes = Mock(), {}
    return context


def test_installing_the_add_ons_never_creates_kubeadms_approval(context, private_api, monkeypatch):
    monkeypatch.setattr(installation, "kubeadm_init", lambda _, phase, __: run_phase(context, private_api, *phase))
    installation.install(context, private_api.kubectl, TOKEN, "fingerprint")
    assert private_api.kubectl.get(*BINDING) is None
    assert private_api.kubectl.get("clusterrolebinding", "kubeadm:node-autoapprove-certificate-rotation")
    assert private_api.kubectl.get("configmap", "cluster-info", "--namespace=kube-public")["data"]["kubeconfig"]


def test_an_outdated_agent_leaves_kubeadms_approval_for_an_earlier_release(context, private_api):
    run_phase(context, private_api, "bootstrap-token")
    context.instance = replace(context.instance, desired_template="of an earlier release")
    JoiningWorkers().look(context)
    assert private_api.kubectl.get(*BINDING)


def test_the_agent_removes_kubeadms_approval_and_approves_only_an_expected_machine(context, private_api):
    kubectl = private_api.kubectl
    run_phase(context, private_api, "bootstrap-token")
    assert kubectl.get(*BINDING)
    kubectl.apply([bootstrap_token.manifest(TOKEN, datetime.now(UTC) + timedelta(hours=1))])
    for name in ("expected", "stranger", context.machine.name):
        manifest = json.dumps(certificate_requests.manifest(name, name))
        kubectl("create", "--validate=false", "--filename=-", *AS_TOKEN, stdin=manifest)
    context.cloud.find_machines = lambda _: {"expected": KnownMachine("i-1", frozenset(), is_worker=True)}

    with pytest.raises(
        StepError, match=r"is a machine of the control plane.*no machine of this stack is named stranger"
    ):
        JoiningWorkers().look(context)

    assert kubectl.get(*BINDING) is None
    assert [item["metadata"]["name"] for item in kubectl.items("csr") if item["status"]] == ["expected"]


def test_a_tenants_service_cannot_divert_a_port_of_the_control_plane(private_api):
    kubectl = private_api.kubectl

    def is_refused(port, name="new", user="--as=ada", addresses=("192.0.2.1",), dry_run="server"):
        spec = {"externalIPs": addresses, "ports": [{"port": port}]}
        service = json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
        try:
            kubectl("apply", "--validate=false", f"--dry-run={dry_run}", "--filename=-", user, stdin=service)
        except KubectlError as error:
            if "port of the control plane" not in str(error):
                raise
            return True
        return False

    kubectl("create", "role", "services", "--verb=*", "--resource=services")
    kubectl("create", "rolebinding", "ada", "--role=services", "--user=ada")
    kubectl.apply(external_addresses.manifests())
    eventually(lambda: is_refused(2380), "the policy is in force")
    assert all(map(is_refused, (6443, layout.STORE_CLIENT_PORT, layout.STORE_PEER_PORT, layout.BALANCER_PORT)))
    assert not is_refused(443)
    assert not is_refused(6443, addresses=())
    assert not is_refused(6443, "old", "--as=", dry_run="none")
    kubectl("label", "service", "old", "changed=yes", "--as=ada")
    assert is_refused(6443, "old", addresses=("192.0.2.1", "192.0.2.2"))
