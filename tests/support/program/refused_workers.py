"""Invalid worker groups, with the expected error messages."""

from typing import Any

from tests.support.program.refused_networks import AWS, AZURE, GCP, MANAGED


def workers(**pool: Any) -> dict[str, Any]:
    return {"workers": [pool]}


WORKERS: list[tuple[dict[str, Any], str]] = [
    ({"workers": {"name": "a"}}, "kube-ha:workers: expected a list"),
    (workers(), "kube-ha:workers[0].name: missing; it has no default."),
    (workers(name="Batch jobs"), "kube-ha:workers[0].name: got 'Batch jobs'; string should match pattern"),
    (
        workers(name="a", size=3),
        "kube-ha:workers[0].size: no such setting; accepted: count, labels, max, min, name",
    ),
    (workers(name="a", zones=["zone-d"]), "workers[0].zones: the stack does not use zone-d; accepted: zone-a, zone-b"),
    (workers(name="a", spot=True), "workers[0].spot: does not apply to cloud local; remove it."),
    (workers(name="a", count=101), "workers[0].count: 101 workers in total; a local stack supports up to 100"),
    (workers(name="a", min=2), "kube-ha:workers[0]: min and max: set both, or set count instead."),
    (workers(name="a", min=3, max=2), "kube-ha:workers[0]: min 3 is greater than max 2."),
    (
        workers(name="a", min=1, max=2, count=1),
        "kube-ha:workers[0]: count: cannot be combined with min and max; set either",
    ),
    (
        workers(name="a", taints=["a=b:NoSchedul"]),
        "'a=b:NoSchedul': unknown effect 'NoSchedul'; accepted: NoSchedule, P",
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
        "'kube-ha/worker-group' is set automatically to the group's name",
    ),
    (workers(name="a", labels={"example..com/team": "a"}), "'example..com/team' is not a valid label key"),
    (
        {**MANAGED, **workers(name="a", labels={"eks.amazonaws.com/team": "a"})},
        "'eks.amazonaws.com/team': EKS reserves the prefix eks.amazonaws.com/",
    ),
    (
        {**workers(name="a"), "loadBalancer": {"address": "192.0.2.10"}},
        "address: requires an endpoint that is a DNS name",
    ),
    (workers(name="a", labels={"team": "a b"}), "team: 'a b' is not a valid label value"),
    (workers(name="a", labels={"/team": "a"}), "'/team' is not a valid label key"),
    (
        {**MANAGED, **workers(name="a", labels={"team": ""})},
        "kube-ha:workers[0].labels: 'team' has no value; EKS requires a value, such as team: 'true'.",
    ),
    (
        {**MANAGED, **workers(name="a", labels={f"{'x' * 60}.com/a": "b"})},
        "com/a' has 66 characters; EKS accepts up to 63.",
    ),
    (
        {**MANAGED, **workers(name="a", taints=[f"{'x' * 60}.com/a=b:NoExecute"])},
        "kube-ha:workers[0].taints: 'xxx",
    ),
    (
        {**AZURE, **workers(name="a", labels={"kubernetes.azure.com/mode": "system"})},
        "workers[0].labels: 'kubernetes.azure.com/mode': AKS reserves the prefix kubernetes.azure.com/",
    ),
    (
        {**GCP, **workers(name="a", count=4)},
        "kube-ha:workers[0].count: got 4 in 3 zones; GKE requires the same number of nodes in each zone: set 3 or "
        "6, change the zones, or set min and max.",
    ),
    (
        {**GCP, **workers(name="a", count=1, zones=["europe-west1-b", "europe-west1-c"])},
        "workers[0].count: got 1 in 2 zones; GKE requires the same number of nodes in each zone: set 2, change",
    ),
    (
        {**GCP, **workers(name="a", min=0, max=254)},
        "kube-ha:workers: up to 257 nodes in total, but network.podCidr 10.244.0.0/16 has room for 256; set a larger",
    ),
    ({"workers": [{"name": "a"}, {"name": "a"}]}, "kube-ha:workers[1].name: 'a' is used more than once"),
    (
        {**AWS, **workers(name="a", types=["Standard_D2"])},
        "workers[0].types: got 'Standard_D2'; expected a machine type of",
    ),
    (
        {**GCP, **workers(name="a", types=["e2-small", "e2-medium"])},
        "types: got 2; a group on gcp supports only one machine type",
    ),
]
