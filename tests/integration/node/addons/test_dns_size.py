"""CoreDNS follows the cluster's size and the settings, also across an update by the real kubeadm."""

import json

from kube_ha.node.addons import dns_size
from kube_ha.node.configuration import ClusterDns, Configuration
from kube_ha.node.kubernetes import kubeadm
from tests.support.agent.kubeadm import run_phase, with_kubeadm
from tests.support.agent.recorded import only_master
from tests.support.rendering.fixtures import with_kubernetes

NODE = {
    "metadata": {"labels": {"node-role.kubernetes.io/control-plane": ""}},
    "status": {"conditions": [{"type": "Ready", "status": "True"}]},
}


def test_size_follows_the_nodes_the_settings_and_manual_changes(private_api, tmp_path, monkeypatch):
    context, kubectl = only_master(tmp_path), private_api.kubectl
    with_kubeadm(context, private_api, monkeypatch)
    monkeypatch.setattr(dns_size, "local_kubectl", lambda _: kubectl)
    monkeypatch.setattr(dns_size, "CACHED", {})
    monkeypatch.setattr(dns_size, "PATCH_FILE", f"/patches/{dns_size.PATCH_FILE.rpartition('/')[2]}")
    context.machine = with_kubernetes(context.machine, masters=3, zones=("a", "b", "c"))
    for name, patch in kubeadm.patches(context.machine).items():
        (context.paths.root / "patches" / name).write_text(json.dumps(patch))
    run_phase(context, private_api, "addon", "coredns")

    def size(workers, **settings):
        context.watched_nodes = {"master-1": NODE} | {f"w{n}": {"metadata": {"labels": {}}} for n in range(workers)}
        context.configuration = Configuration(cluster_dns=ClusterDns(**settings))
        dns_size.DnsSize().look(context)
        return dns_size.size_of(kubectl.read(dns_size.DEPLOYMENT))

    assert size(0, replicas=5, memory_mb=1024) == (5, "1Gi")
    dns_size.keep_during_update(context, kubectl)
    run_phase(context, private_api, "addon", "coredns")
    updated = kubectl.read(dns_size.DEPLOYMENT)
    assert dns_size.size_of(updated) == (5, "1Gi")
    assert "requiredDuringScheduling" not in str(updated["spec"])
    assert size(100) == (7, "170Mi")
    kubectl("scale", "deployment", "coredns", "--namespace=kube-system", "--replicas=20")
    assert size(200) == (20, "170Mi")
    assert size(200, replicas=3) == (3, "170Mi")
