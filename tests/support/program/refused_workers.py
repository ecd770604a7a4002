"""Invalid worker groups, with the expected error messages."""

from typing import Any

from tests.support.program.refused_networks import AWS, AZURE, GCP, MANAGED


def workers(**pool: Any) -> dict[str, Any]:
    return {"workers": [pool]}


WORKERS: list[tuple[dict[str, Any], str]] = [
    ({"workers": {"name": "a"}}, "kube-ha:workers: this setting must be a list"),
    (workers(), "kube-ha:workers[0].name: this setting is required. It has no default."),
    (workers(name="Batch jobs"), "kube-ha:workers[0].name: got 'Batch jobs'; string should match pattern"),
    (
        workers(name="a", size=3),
        "kube-ha:workers[0].size: no such setting. Use one of: containerd, count, diskGb, gpu, kubelet, labels, max",
    ),
    (
        workers(name="a", zones=["zone-d"]),
        "workers[0].zones: the stack does not use these zones of the worker group: zone-d. Choose from the stack's"
        " zones: zone-a, zone-b",
    ),
    (workers(name="a", spot=True), "workers[0].spot: this setting does not apply to a local stack. Remove it."),
    (
        workers(name="a", count=101),
        "workers[0].count: the worker groups have 101 workers in total, but a local stack supports up to 100",
    ),
    (
        workers(name="a", min=2),
        "kube-ha:workers[0]: only one of `min` and `max` is set. Set both for autoscaling, or set only `count`",
    ),
    (workers(name="a", min=3, max=2), "kube-ha:workers[0]: `min` (3) is greater than `max` (2)."),
    (
        workers(name="a", min=1, max=2, count=1),
        "kube-ha:workers[0]: `count` cannot be combined with `min` and `max`. Set `count`",
    ),
    (
        workers(name="a", taints=["a=b:NoSchedul"]),
        "'a=b:NoSchedul' has the unknown effect 'NoSchedul'. Use one of: NoSchedule, P",
    ),
    (
        workers(name="a", taints=["a=b"]),
        "'a=b' is not a valid taint; expected a taint such as dedicated=batch:NoSchedule",
    ),
    (
        workers(name="a", labels={"node-role.kubernetes.io/worker": ""}),
        "Kubernetes reserves the domain node-role.kubernetes.io",
    ),
    (workers(name="a", taints=["a=b:NoExecute", "a=c:NoExecute"]), "a:NoExecute is listed more than once"),
    (workers(name="a", zones=["zone-a", "zone-a"]), "zone-a is listed more than once"),
    ({**AWS, **workers(name="a", types=["m7a.large", "m7a.large"])}, "m7a.large is listed more than once"),
    (
        workers(name="a", labels={"kube-ha/worker-group": "b"}),
        "'kube-ha/worker-group' is set automatically to the worker group's name",
    ),
    (workers(name="a", labels={"example..com/team": "a"}), "'example..com/team' is not a valid label key"),
    (
        {**MANAGED, **workers(name="a", labels={"eks.amazonaws.com/team": "a"})},
        "'eks.amazonaws.com/team' starts with eks.amazonaws.com/, which EKS reserves",
    ),
    (
        {**workers(name="a"), "loadBalancer": {"address": "192.0.2.10"}},
        "`address` is allowed only when `endpoint` is a DNS name",
    ),
    (workers(name="a", labels={"team": "a b"}), "team: 'a b' is not a valid label value"),
    (workers(name="a", labels={"/team": "a"}), "'/team' is not a valid label key"),
    (
        {**MANAGED, **workers(name="a", labels={"team": ""})},
        "kube-ha:workers[0].labels: 'team' has no value; EKS requires a value, such as team: 'true'.",
    ),
    (
        {**MANAGED, **workers(name="a", labels={f"{'x' * 60}.com/a": "b"})},
        "com/a' has 66 characters, but EKS accepts at most 63.",
    ),
    (
        {**MANAGED, **workers(name="a", taints=[f"{'x' * 60}.com/a=b:NoExecute"])},
        "kube-ha:workers[0].taints: the key 'xxx",
    ),
    (
        {**AZURE, **workers(name="a", labels={"kubernetes.azure.com/mode": "system"})},
        "workers[0].labels: the key 'kubernetes.azure.com/mode' starts with kubernetes.azure.com/, which AKS reserves",
    ),
    (
        {**GCP, **workers(name="a", count=4)},
        "kube-ha:workers[0].count: 4 cannot be divided evenly among 3 zones, and GKE requires the same number of"
        " nodes in each zone. Set `count` to 3 or 6. You can also change the zones, or use `min` and `max` instead.",
    ),
    (
        {**GCP, **workers(name="a", count=1, zones=["europe-west1-b", "europe-west1-c"])},
        "workers[0].count: 1 cannot be divided evenly among 2 zones, and GKE requires the same number of nodes in"
        " each zone. Set `count` to 2. You",
    ),
    (
        {**GCP, **workers(name="a", min=0, max=254)},
        "kube-ha:workers: the cluster can grow to 257 nodes, but network.podCidr (10.244.0.0/16) has room for only"
        " 256. Set a larger",
    ),
    ({"workers": [{"name": "a"}, {"name": "a"}]}, "kube-ha:workers[1].name: 'a' is used more than once"),
    (
        {**AWS, **workers(name="a", types=["Standard_D2"])},
        "workers[0].types: 'Standard_D2' is not a valid machine type on",
    ),
    (
        {**GCP, **workers(name="a", types=["e2-small", "e2-medium"])},
        "types: the worker group lists 2 machine types, but gcp supports only one",
    ),
]
