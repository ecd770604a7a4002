"""Render the systemd units that prepare a worker and join it to the cluster."""

from kube_ha.node.base.standalone import command
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.workers import worker_files
from kube_ha.node.workers.join_document import compact_json
from kube_ha.node.workers.specification import CERTIFICATE, HALF_JOINED, JOIN, JOIN_UNIT, MACHINE_API, PATH, Worker


def prepare_service(worker: Worker) -> str:
    network = "After=network-online.target\nWants=network-online.target\n" if worker.files else ""
    return f"""\
[Unit]
Description=Prepare worker
Before={containerd.UNIT}
{network}
[Service]
Type=oneshot
RemainAfterExit=yes
Environment=PATH={PATH}
ExecStart={command("workers", "prepare")}

[Install]
RequiredBy={containerd.UNIT}
"""


def join_service(worker: Worker) -> str:
    """Render the systemd unit that retries `kubeadm join` until it succeeds.

    A join fails if the API is unreachable, or while the Node of a replaced machine with the same name is still Ready.
    """
    return f"""\
[Unit]
Description=kubeadm join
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
{worker_files.imports(worker.files)}ExecStartPre={command("workers", "complete-join")}
ExecStart=/usr/bin/env kubeadm join --config {JOIN}
ExecStartPost=/usr/bin/env chmod 600 {kubelet.CONFIGURATION}
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
"""


def ready_service(worker: Worker) -> str:
    """Render the systemd unit that notifies kube-ha's local provider when the worker's Node is Ready.

    If the user installs the network plugin, the unit does so as soon as the worker has joined.
    """
    wait = "kubectl wait --for=condition=Ready node/%H --kubeconfig=/etc/kubernetes/kubelet.conf"
    waiting = f"ExecStart=/usr/bin/env {wait}\n" if worker.pod_cidr else ""
    report = compact_json({"ready": True, "phase": "Ready"})
    return f"""\
[Unit]
Description=Report readiness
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


def session_manager_service() -> str:
    return f"""\
[Unit]
Description=Install the SSM agent
StartLimitIntervalSec=0

[Service]
ExecStart={command("workers", "session-manager")}
Restart=on-failure
RestartSec=10

[Install]
WantedBy=multi-user.target
"""
