"""Build a worker's JoinConfiguration for kubeadm."""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from string import Template
from typing import Any, Final

from kube_ha.node import platforms
from kube_ha.node.base.defaults import KUBEADM_API_VERSION
from kube_ha.node.base.files import write
from kube_ha.node.base.programs import output_of
from kube_ha.node.kubernetes import kubelet
from kube_ha.node.workers.specification import JOIN, Worker

VARIABLES: Final = ("TOKEN", "ZONE", "PROVIDER_ID")


def compact_json(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


def join(worker: Worker) -> dict[str, Any]:
    """Return kubeadm's JoinConfiguration for the worker.

    If the bootstrap token is in a cloud secret, the result contains variables such as `$TOKEN` (`write_current`).
    """
    labels = ",".join(f"{name}={value}" for name, value in worker.labels.items())
    flags = {"node-labels": labels, **(identity(worker.cloud) if worker.secret else {})}
    if worker.address:
        flags["node-ip"] = worker.address
    if worker.name:
        flags["hostname-override"] = worker.name
    # kubeadm's preflight check rejects cgroup v1, although the cluster's kubelet configuration allows it. The same
    # check fails in a container, which has no kernel configuration or modules.
    unverifiable = worker.host.cgroup_v1 or worker.host.container
    ignored = {"ignorePreflightErrors": ["SystemVerification"]} if unverifiable else {}
    return {
        "apiVersion": KUBEADM_API_VERSION,
        "kind": "JoinConfiguration",
        "discovery": {
            "bootstrapToken": {
                "apiServerEndpoint": worker.endpoint,
                "token": worker.token or "$TOKEN",
                "caCertHashes": [worker.authority_hash],
            }
        },
        "nodeRegistration": {
            **({"name": worker.name} if worker.name else {}),
            "criSocket": kubelet.CONTAINERD_SOCKET,
            "imagePullPolicy": "IfNotPresent",
            "kubeletExtraArgs": [{"name": name, "value": value} for name, value in flags.items()],
            "taints": [taint(text) for text in worker.taints],
            **ignored,
        },
    }


def write_current(worker: Worker, file: Path = Path(JOIN)) -> None:
    """Write the JoinConfiguration. This runs before each attempt to join, so an expired token is not reused."""
    values = read_variables(worker) if worker.secret else {}
    write(file, Template(compact_json(join(worker))).safe_substitute(values).encode())


def read_variables(worker: Worker) -> Mapping[str, str]:
    """Return the bootstrap token from the cloud's secret store, and the machine's zone and provider ID."""
    echoes = "".join(f'echo "${{{name}:-}}"\n' for name in VARIABLES)
    command = ["sh", "-euc", worker.platform.worker_boot + echoes]
    environment = {**os.environ, "SECRET": worker.secret}
    output = output_of(command, SystemExit, timeout=120, env=environment, name=f"read the secret {worker.secret}")
    return dict(zip(VARIABLES, output.splitlines(), strict=True))


def identity(cloud: str) -> dict[str, str]:
    """Return the kubelet flags that set the machine's provider ID.

    `--cloud-provider=external` is added only if the cloud has a cloud controller manager. That flag taints the Node,
    and only a cloud controller manager removes the taint.
    """
    has_controller = platforms.get_platform(cloud).has_cloud_controller
    return kubelet.cloud_flags("$PROVIDER_ID") if has_controller else {"provider-id": "$PROVIDER_ID"}


def taint(text: str) -> dict[str, str]:
    key, _, value = text.rpartition(":")[0].partition("=")
    return {"key": key, **({"value": value} if value else {}), "effect": text.rpartition(":")[2]}
