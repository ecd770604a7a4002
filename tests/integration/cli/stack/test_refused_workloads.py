"""The preview of a stricter Pod Security level, against a real API server."""

import pytest

from kube_ha.node.base.machine import PodSecurity
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.checks import refused_workloads
from kube_ha.toolchain.cache import binary
from tests.support import api_server

CONTAINER = {"name": "main", "image": "main"}
HOST = {"containers": [CONTAINER], "hostNetwork": True}


def replicated(kind, name, pod, namespace="shop", **spec):
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec |= {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": namespace}, "spec": spec}


def namespace(name, **labels):
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}}


@pytest.fixture(scope="module")
def kubectl(private_api):
    api, folder = private_api.kubectl, private_api.folder
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claims = [{"metadata": {"name": "data"}, "spec": claim}]
    database = {"containers": [{**CONTAINER, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}
    job = {"spec": {"template": {"spec": {**HOST, "restartPolicy": "Never"}}}}
    api.apply([namespace("shop"), namespace("exempt"), namespace("own", **{refused_workloads.ENFORCE: "privileged"})])
    api.apply(
        [
            replicated("Deployment", "web", {**HOST, "serviceAccountName": "default"}, replicas=2),
            replicated("Deployment", "stopped", {"containers": [CONTAINER], "hostPID": True}, replicas=0),
            replicated("Deployment", "sandboxed", {**HOST, "runtimeClassName": "kata"}),
            replicated("StatefulSet", "db", database, volumeClaimTemplates=claims),
            *(replicated("DaemonSet", "agent", HOST, name) for name in ("exempt", "own", "kube-system")),
            {
                "apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "nightly", "namespace": "shop"},
                "spec": {"schedule": "0 3 * * *", "jobTemplate": job},
            },
        ]
    )  # fmt: skip
    command = [
        str(binary("kube-controller-manager")), f"--kubeconfig={folder / 'kubeconfig'}", "--leader-elect=false",
        "--secure-port=0", "--controllers=serviceaccount,deployment,replicaset",
    ]  # fmt: skip
    with api_server.process("controllers", command, folder):
        api("wait", "deployment/web", "--namespace=shop", "--for=jsonpath={.status.replicas}=2", "--timeout=25s")
        yield Kubectl(str(folder / "kubeconfig"))


def find(kubectl, level):
    return refused_workloads.find(kubectl, PodSecurity(level=level, namespaces=("exempt",), runtime_classes=("kata",)))


def test_each_refused_workload_is_listed_once_whether_or_not_it_runs(kubectl):
    assert find(kubectl, "baseline") == [
        "CronJob shop/nightly: host namespaces (hostNetwork=true)",
        "Deployment shop/stopped: host namespaces (hostPID=true)",
        "Deployment shop/web: host namespaces (hostNetwork=true)",
    ]
    left = kubectl.get("namespaces", "--selector=kube-ha/verify")["items"]
    assert [item["status"]["phase"] for item in left] == ["Terminating"]
    assert {pod["metadata"]["namespace"] for pod in kubectl.get("pods", "--all-namespaces")["items"]} == {"shop"}


def test_a_stateful_sets_template_is_judged_without_its_claims(kubectl):
    assert any(line.startswith("StatefulSet shop/db: allowPrivilegeEscalation") for line in find(kubectl, "restricted"))


def test_a_cluster_that_refuses_nothing_is_no_all_clear(kubectl):
    with pytest.raises(RefusedError, match="did not judge"):
        find(kubectl, "privileged")
