"""A worker's cloud-init: what its machine needs to join with the standard `kubeadm join`, without an agent.

Where the cloud has a secret store the machine reads the bootstrap token there, with a role of its own, and says by
which instance the cloud's controller manager finds it. Elsewhere the token is in the cloud-init.

The machine needs containerd 2, runc, kubelet and kubeadm of the cluster's version (on PATH or in `/opt/kube-ha/bin`),
the reference CNI plugins in `/opt/cni/bin`, and nftables: its image has them, or it fetches `files`.
"""

import base64
import gzip
import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from kube_ha.node import platforms
from kube_ha.node.boot import worker_files
from kube_ha.node.boot.bare_source import bare
from kube_ha.node.boot.machine import Artifact
from kube_ha.node.boot.worker_files import OBTAIN
from kube_ha.node.kubernetes import cni, containerd, draining, failover, kubelet
from kube_ha.node.kubernetes.kernel import MODULES, SYSCTLS
from kube_ha.node.kubernetes.kubeadm import API_VERSION
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.platforms import local

JOIN: Final = "/etc/kubernetes/join.json"
PREPARE: Final = "/usr/local/sbin/kube-ha-prepare-worker"
PREPARE_UNIT: Final = "kube-ha-prepare-worker.service"
JOIN_UNIT: Final = "kube-ha-join.service"
READY_UNIT: Final = "kube-ha-ready.service"
REGISTER_UNIT: Final = "kube-ha-register.service"
COMPLETE: Final = "/usr/local/sbin/kube-ha-complete-join"
STOPPING: Final = "/etc/systemd/system.conf.d/kube-ha.conf"
STOPPING_SECONDS: Final = 10
"""How long a system that goes down waits for pods that no kubelet ends any more: kube-proxy ignores SIGTERM. systemd's
own is 90."""
CERTIFICATE: Final = "/var/lib/kubelet/pki/kubelet-client-current.pem"
"""The kubelet has this once it has joined. Its kubeconfig is there before that."""
HALF_JOINED: Final = tuple(
    f"/etc/kubernetes/{name}" for name in ("kubelet.conf", "bootstrap-kubelet.conf", "pki/ca.crt")
)
"""Files that `kubeadm join` leaves behind when it fails, and takes for another cluster's when it is run again."""
MANIFESTS: Final = "/etc/kubernetes/manifests"
"""The kubelet looks for static pods there, and logs an error every second while the folder is missing."""
MACHINE_API: Final = local.MACHINE_API
SECRET_STORES: Final[Mapping[str, str]] = {
    cloud: platform.worker_boot for cloud, platform in platforms.PLATFORMS.items() if platform.worker_boot
}
"""Cloud → shell commands that set `$TOKEN`, `$ZONE` and `$PROVIDER_ID`. Labels may use these variables."""
PATH: Final = "/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


@dataclass(frozen=True, kw_only=True)
class Worker:
    """A worker's view of its cluster."""

    endpoint: str
    """host:port of the API."""
    token: str = field(default="", repr=False)
    """A bootstrap token. Empty: the machine reads it from `secret`."""
    cloud: str = "local"
    secret: str = ""
    """Full name of the secret with the token, in the cloud's store."""
    bucket: str = ""
    """Of the stack; where there are `files`."""
    files: tuple[Artifact, ...] = ()
    """The files that its image lacks."""
    authority_hash: str
    """Of the Kubernetes CA's public key, as kubeadm takes it: sha256:<hexadecimal>."""
    pod_cidr: str | None
    """None: a plugin of the user's makes the pod network."""
    service_cidr: str
    labels: Mapping[str, str]
    """Of its Node; those that a kubelet may give itself, such as its zone."""
    taints: tuple[str, ...] = ()
    """Of its Node, as kubectl takes them."""
    drain_program: str = field(default_factory=draining.program, repr=False)
    """By which its pods leave before it ends; empty where it is among `files`, since user data is short."""
    lifecycle_hook: str = ""
    """Of its Auto Scaling group, which waits until it is drained."""
    host: Host
    """The kind of machine."""


def render(worker: Worker) -> str:
    """A `#cloud-config`. If it holds the bootstrap token, it is a secret for as long as that is valid."""
    files = {
        **pod_network(worker),
        **({} if worker.secret else {JOIN: json.dumps(join(worker), indent=2) + "\n"}),
        STOPPING: f"[Manager]\nDefaultTimeoutStopSec={STOPPING_SECONDS}\n",
        _unit(containerd.UNIT): containerd.service("/usr/bin/env containerd"),
        _unit(kubelet.UNIT): kubelet.service("/usr/bin/env kubelet"),
        _unit(PREPARE_UNIT): prepare_service(worker),
        _unit(JOIN_UNIT): join_service(worker),
        _unit(failover.UNIT): failover.service(worker.service_cidr),
        **{_unit(name): text for name, text in group_units(worker).items()},
        **({_unit(draining.UNIT): draining.service(worker.endpoint, worker.lifecycle_hook)} if drains(worker) else {}),
    }
    programs = {
        PREPARE: prepare(worker),
        **({COMPLETE: complete(worker)} if worker.secret else {}),
    }
    if worker.files:
        own_plugin = worker.pod_cidr is None
        programs[OBTAIN] = worker_files.script(worker.cloud, worker.bucket, worker.files, own_plugin=own_plugin)
    services = [JOIN_UNIT, failover.UNIT, *([draining.UNIT] if drains(worker) else [])]
    services += group_units(worker)
    config: dict[str, list[Any]] = {
        "write_files": [
            *({"path": path, "permissions": "0600", "content": content} for path, content in files.items()),
            *({"path": path, "permissions": "0755", "content": content} for path, content in programs.items()),
            *inline_programs(worker),
        ],
        **({"packages": list(worker_files.PACKAGES)} if worker.files else {}),
        "runcmd": [
            ["systemctl", "daemon-reload"],
            ["systemctl", "enable", PREPARE_UNIT, containerd.UNIT, kubelet.UNIT, *services],
            ["systemctl", "start", "--no-block", *services],
        ],
    }
    # A line for each entry: clouds take 16 kB, of which indentation would be one.
    parts = (f'"{key}": [\n' + ",\n".join(map(json.dumps, entries)) + "]" for key, entries in config.items())
    return "#cloud-config\n{" + ",\n".join(parts) + "}\n"


def inline_programs(worker: Worker) -> Iterator[dict[str, str]]:
    """Yield the cloud-init entries of our programs that the worker does not fetch from the bucket."""
    if not fetches(worker, failover.PROGRAM):
        yield packed(failover.PROGRAM, failover.program(), compressed=bool(worker.files))
    if worker.drain_program:
        yield packed(draining.PROGRAM, worker.drain_program)


def drains(worker: Worker) -> bool:
    """Whether it has the program by which its pods leave: stacks of before did not upload it."""
    return bool(worker.drain_program) or fetches(worker, draining.PROGRAM)


def fetches(worker: Worker, path: str) -> bool:
    """Whether a file is among those that its image lacks."""
    return any(file.path == path for file in worker.files)


def group_units(worker: Worker) -> dict[str, str]:
    """The extra units of a machine that its cloud's group starts; the local one asks no controller manager about it."""
    if not worker.secret:
        return {}
    ready = {READY_UNIT: ready_service(worker)} if worker.cloud == "local" else {}
    return {**ready, REGISTER_UNIT: register_service(worker)}


def packed(path: str, source: str, *, compressed: bool = False) -> dict[str, str]:
    """Return the cloud-init entry of a program, without comments, so that a changed comment replaces no worker.

    Compressed bytes depend on the workstation's Python and zlib, so they must not be part of a Pulumi resource. They
    are only for `make worker` on an older cloud stack, whose bucket lacks the program and whose user data is limited.
    """
    entry = {"path": path, "permissions": "0755", "content": bare(source)}
    if not compressed:
        return entry
    return {**entry, "encoding": "gz+b64", "content": base64.b64encode(gzip.compress(bare(source).encode())).decode()}


def _unit(name: str) -> str:
    return f"/etc/systemd/system/{name}"


def pod_network(worker: Worker) -> dict[str, str]:
    """containerd's configuration, the rules for pods, and the template of the pod network that it makes."""
    rules = {cni.RULES: cni.rules(worker.pod_cidr, worker.service_cidr)}
    if worker.pod_cidr is None:
        return {containerd.CONFIGURATION: containerd.render(worker.host), **rules}
    return {
        containerd.CONFIGURATION: containerd.render(worker.host, pod_network=cni.TEMPLATE),
        cni.TEMPLATE: json.dumps(cni.template(), indent=2) + "\n",
        **rules,
    }


def join(worker: Worker) -> dict[str, Any]:
    """The JoinConfiguration of `kubeadm join`; with what `complete` fills in where the token is in a secret."""
    labels = ",".join(f"{name}={value}" for name, value in worker.labels.items())
    flags = {"node-labels": labels, **(identity(worker.cloud) if worker.secret else {})}
    # kubeadm takes cgroup v1 for a fault of the machine; the kubelet's configuration, which it fetches, allows it.
    # In a container the same check fails, because it finds neither the kernel's configuration nor its modules.
    unverifiable = worker.host.cgroup_v1 or worker.host.container
    ignored = {"ignorePreflightErrors": ["SystemVerification"]} if unverifiable else {}
    return {
        "apiVersion": API_VERSION,
        "kind": "JoinConfiguration",
        "discovery": {
            "bootstrapToken": {
                "apiServerEndpoint": worker.endpoint,
                "token": worker.token or "$TOKEN",
                "caCertHashes": [worker.authority_hash],
            }
        },
        "nodeRegistration": {
            "criSocket": kubelet.CONTAINERD_SOCKET,
            "imagePullPolicy": "IfNotPresent",
            "kubeletExtraArgs": [{"name": name, "value": value} for name, value in flags.items()],
            "taints": [taint(text) for text in worker.taints],
            **ignored,
        },
    }


def identity(cloud: str) -> dict[str, str]:
    """Return the flags by which a kubelet identifies its machine. Only a cloud controller removes the cloud's taint."""
    has_controller = platforms.named(cloud).has_cloud_controller
    return kubelet.cloud_flags("$PROVIDER_ID") if has_controller else {"provider-id": "$PROVIDER_ID"}


def taint(text: str) -> dict[str, str]:
    """A taint as the API has it: `dedicated=batch:NoSchedule`."""
    key, _, value = text.rpartition(":")[0].partition("=")
    return {"key": key, **({"value": value} if value else {}), "effect": text.rpartition(":")[2]}


def complete(worker: Worker) -> str:
    """The script that writes the JoinConfiguration before each attempt: a token that has expired is not tried twice."""
    return f"""\
#!/bin/sh
set -eu
umask 077
SECRET={worker.secret}
{SECRET_STORES[worker.cloud]}\
mkdir --parents "$(dirname {JOIN})"
cat > {JOIN} <<END
{json.dumps(join(worker), indent=2)}
END
"""


UNLOCK: Final = """\
# In a container what the kubelet and runc write to is read-only at first.
awk '$2 ~ "^/(sys|proc/sys)(/|$)" && $4 ~ "(^|,)ro(,|$)" { print $2 }' /proc/self/mounts |
  while read -r point; do mount -o remount,bind,rw "$point"; done
mount --make-rshared /
"""


def prepare(worker: Worker) -> str:
    """The script that runs before containerd at every boot: the kernel's settings, and the kubelet's folder."""
    settings = "\n".join(f"/proc/sys/{name.replace('.', '/')} {value}" for name, value in SYSCTLS.items())
    return f"""\
#!/bin/sh
set -eu
{UNLOCK if worker.host.container else ""}\
mkdir --parents {MANIFESTS}
for module in {" ".join(MODULES)}; do modprobe --quiet "$module" || true; done
while read -r file value; do if [ -e "$file" ]; then echo "$value" > "$file"; fi; done <<END
{settings}
END
"""


def prepare_service(worker: Worker) -> str:
    """Its unit."""
    network = "After=network-online.target\nWants=network-online.target\n" if worker.files else ""
    first = f"ExecStartPre={OBTAIN}\n" if worker.files else ""
    return f"""\
[Unit]
Description=kube-ha: the kernel as a worker needs it
Before={containerd.UNIT}
{network}
[Service]
Type=oneshot
RemainAfterExit=yes
Environment=PATH={PATH}
{first}ExecStart={PREPARE}

[Install]
RequiredBy={containerd.UNIT}
"""


def join_service(worker: Worker) -> str:
    """The unit that joins once, and begins anew until it has: the API may not answer, or still take the Node of the
    machine before for Ready."""
    first = worker_files.imports(worker.files) + (f"ExecStartPre={COMPLETE}\n" if worker.secret else "")
    return f"""\
[Unit]
Description=kube-ha: kubeadm join
Requires={containerd.UNIT}
After={containerd.UNIT} network-online.target
Wants=network-online.target
ConditionPathExists=!{CERTIFICATE}
StartLimitIntervalSec=0

[Service]
Type=oneshot
Environment=PATH={PATH}
ExecStartPre=/usr/bin/env systemctl stop {kubelet.UNIT}
ExecStartPre=/usr/bin/env rm --force {" ".join(HALF_JOINED)}
{first}ExecStart=/usr/bin/env kubeadm join --config {JOIN}
ExecStartPost=/usr/bin/env chmod 600 {kubelet.CONFIGURATION}
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
"""


def ready_service(worker: Worker) -> str:
    """The unit that tells the local cloud, once, that the worker's Node is Ready; or that it has joined, where a plugin
    of the user's has yet to make the pod network."""
    wait = "kubectl wait --for=condition=Ready node/%H --kubeconfig=/etc/kubernetes/kubelet.conf"
    waiting = f"ExecStart=/usr/bin/env {wait}\n" if worker.pod_cidr else ""
    report = json.dumps({"ready": True, "phase": "Ready"}, separators=(",", ":"))
    return f"""\
[Unit]
Description=kube-ha: tells the cloud that this worker is Ready
After={JOIN_UNIT}
StartLimitIntervalSec=0

[Service]
Type=oneshot
Environment=PATH={PATH}
ExecStartPre=/usr/bin/env test -e {CERTIFICATE}
{waiting}ExecStart=/usr/bin/env curl --fail --silent --show-error --max-time 10 --request PUT --data '{report}' \
  {MACHINE_API}/instance/status
Restart=on-failure
RestartSec=2

[Install]
WantedBy=multi-user.target
"""


def register_service(worker: Worker) -> str:
    """The unit by which a worker gets its Node back: a restored etcd may not have it, or somebody deleted it, and a
    kubelet makes it only when it starts."""
    ask = "curl --silent --output /dev/null --write-out %%{http_code} --max-time 10"
    ask += f" --cacert /etc/kubernetes/pki/ca.crt --cert {CERTIFICATE} https://{worker.endpoint}/api/v1/nodes/%H"
    # Twice: one that has its certificate for a second only is about to make its Node.
    wait = f'gone() {{ [ "$$({ask})" = 404 ]; }}; until gone && sleep 10 && gone; do sleep 10; done'
    return f"""\
[Unit]
Description=kube-ha: this worker has a Node
After={JOIN_UNIT}
StartLimitIntervalSec=0

[Service]
Environment=PATH={PATH}
ExecStart=/bin/sh -c '{wait}; systemctl restart {kubelet.UNIT}'
Restart=always
RestartSec=10

[Install]
WantedBy=multi-user.target
"""
