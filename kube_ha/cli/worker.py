"""`make worker`: the cloud-init of a machine that joins a stack's cluster as a worker."""

import sys
from collections.abc import Sequence
from typing import Any, Final

import yaml

from kube_ha.cli import deletion, kubeconfig
from kube_ha.cli.aws import workers
from kube_ha.cli.deletion import Resource
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubectl import run
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.way_in import administrator
from kube_ha.components.registry import Management
from kube_ha.node.agent.kubernetes.nodes import CONTROL_PLANE
from kube_ha.node.agent.machine import host
from kube_ha.node.boot import worker
from kube_ha.node.boot.machine import Artifact
from kube_ha.node.kubernetes import bootstrap_token, draining
from kube_ha.node.kubernetes.certificates import public_key_hash
from kube_ha.node.kubernetes.kubelet import REGION_LABEL, ZONE_LABEL, Host
from kube_ha.toolchain.image.catalogue import FOR_WORKERS

SECRET: Final = ("aws:secretsmanager/secret:Secret", f"-{bootstrap_token.SECRET}")
PROFILE: Final = ("aws:iam/instanceProfile:InstanceProfile", "-worker")
BUCKET: Final = ("aws:s3/bucket:Bucket", "")
"""The resources that a worker on AWS joins with: type, and how the name ends."""
OBJECT: Final = "aws:s3/bucketObjectv2:BucketObjectv2"


def show(engine: Engine, zone: str) -> int:
    """Print it; the exit status."""
    sys.stdout.write(user_data(engine, zone))
    return 0


def user_data(engine: Engine, zone: str, kind: Host | None = None) -> str:
    """The `#cloud-config` of a worker in `zone`; `kind` of machine where it is another than usual in its cloud.

    On this machine it holds a bootstrap token of its own that is valid for a day; elsewhere the worker reads one.

    Raises:
        EngineError: the stack is not up.
        RefusedError: it has no such zone, its API does not answer, or its cloud makes the workers.
    """
    administrators = kubeconfig.of(engine)
    resources = engine.resources()
    declared = deletion.declared(resources) or {}
    if declared.get("controlPlane") == Management.MANAGED:
        raise RefusedError(f"stack {engine.stack} is managed: its workers are its nodes, see kube-ha:nodes")
    with administrator(engine) as kubectl:
        labels = labels_of(zone, kubectl.get("nodes", f"--selector={CONTROL_PLANE}"))
        uploaded = kubectl.get("configmap", "kubeadm-config", "--namespace=kube-system")
        local = deletion.is_local(resources)
        token = token_for(zone, kubectl.kubeconfig) if local else ""
    cluster = yaml.safe_load(uploaded["data"]["ClusterConfiguration"])
    text = worker.render(
        worker.Worker(
            endpoint=cluster["controlPlaneEndpoint"],
            token=token,
            cloud=declared["cloud"],
            secret="" if local else made(resources, SECRET, "name"),
            authority_hash=public_key_hash(kubeconfig.authorities(administrators)),
            bucket="" if local else made(resources, BUCKET, "bucket"),
            files=() if local else uploaded_for_workers(resources),
            pod_cidr=cluster["networking"]["podSubnet"] if declared.get("networkPlugin") != "none" else None,
            service_cidr=cluster["networking"]["serviceSubnet"],
            drain_program=draining.program() if local else "",
            labels=labels,
            host=kind or machine(local=local),
        )
    )
    if local:
        return text
    profile = made(resources, PROFILE, "name")
    start = workers.command(engine.cluster, declared["region"], zone, profile, resources)
    return text.replace("\n", f"\n# instance profile: {profile}\n# {start}\n", 1)


def token_for(zone: str, kubeconfig: str) -> str:
    """A new one, that is valid for kubeadm's own default: a day."""
    return run("kubeadm", "token", "create", f"--description=a worker in {zone}", f"--kubeconfig={kubeconfig}").strip()


def uploaded_for_workers(resources: Sequence[Resource]) -> tuple[Artifact, ...]:
    """The files that its image lacks, of those in the stack's bucket for control plane nodes: keys name the sha256.

    Raises:
        RefusedError: there are two versions of one, since the control plane is of another than workers.
    """
    keys = [str(one["outputs"]["key"]) for one in resources if one["type"] == OBJECT]
    found = [key.split("/") for key in keys if key.startswith("artifacts/")]
    names = [name for _, _, name in found if name in FOR_WORKERS]
    if len(names) > len(set(names)):
        raise RefusedError(
            "an upgrade of Kubernetes has not reached the workers, and no kubelet may be newer than an API server:"
            " end it first (make upgrade says how)"
        )
    return tuple(
        Artifact(name=name, key=f"artifacts/{sha256}/{name}", sha256=sha256, path=FOR_WORKERS[name], executable=True)
        for _, sha256, name in sorted(found, key=lambda parts: parts[2])
        if name in FOR_WORKERS
    )


def made(resources: Sequence[Resource], what: tuple[str, str], output: str) -> str:
    """An output of a resource that the stack made for its workers.

    Raises:
        RefusedError: it has none.
    """
    kind, suffix = what
    outputs = [one["outputs"] for one in resources if one["type"] == kind and one["urn"].endswith(suffix)]
    if not outputs:
        raise RefusedError(f"the stack has no {kind} for workers: bring it up with this version of the program first")
    return str(outputs[0][output])


def labels_of(zone: str, masters: dict[str, Any]) -> dict[str, str]:
    """A Node's labels in `zone`: as the masters have them.

    Raises:
        RefusedError: no master is there.
    """
    regions = {
        node["metadata"]["labels"][ZONE_LABEL]: node["metadata"]["labels"][REGION_LABEL] for node in masters["items"]
    }
    if zone not in regions:
        raise RefusedError(f"{zone!r} is no zone of the stack; its zones: {', '.join(sorted(regions))}")
    return {REGION_LABEL: regions[zone], ZONE_LABEL: zone}


def machine(*, local: bool) -> Host:
    """Its kind of machine: a local one is a container of this one."""
    return host.container() if local else Host(container=False, cgroup_v1=False, swap=False)
