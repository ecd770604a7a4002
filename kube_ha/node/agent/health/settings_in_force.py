"""The step `settings-in-force`: what this machine's components run with, in the bucket for `make cis` to judge.

Facts alone: what they are judged by may change without a machine being replaced. No secret is among them.
"""

import hashlib
import json
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.base.reader import Reader, ReadError
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes.static_pods import processes
from kube_ha.node.agent.step import Context, Step
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd.etcd import Files
from kube_ha.node.etcd.record import Keys
from kube_ha.node.kubernetes import kubeadm
from kube_ha.node.kubernetes import kubelet as kubelet_unit

LOOK_SECONDS: Final = 60.0
STARTING_PAUSES: Final = (5.0, 5.0, 10.0, 10.0, 20.0)
"""Seconds between the first looks, while components start. `make cis` waits for a complete report."""
REPEAT_SECONDS: Final = 3600.0
"""How often what has not changed is written again: a machine that is gone does not."""
FORGET_SECONDS: Final = 86400.0

PROGRAMS: Final = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "etcd")
PROXY: Final = "http://127.0.0.1:10249/configz"

WHERE: Final = (
    "etc/kubernetes/**/*",
    "etc/kubernetes/pki",
    "etc/cni/net.d/*",
    f"etc/systemd/system/{kubelet_unit.UNIT}",
    kubelet_unit.CONFIGURATION.lstrip("/"),
    "var/lib/etcd/*-*-*",
)
"""Files and folders whose owner and permissions count."""


class SettingsInForce(Step):
    """Looks in a thread of its own, and writes what changed."""

    name = "settings-in-force"

    def __init__(self) -> None:
        self._background: Background | None = None
        self._written, self._at = b"", 0.0
        self._starting_pauses = iter(STARTING_PAUSES)

    def applies(self, machine: Machine) -> bool:
        return machine.role is not Role.BALANCER

    def run(self, context: Context) -> None:
        self._background = self._background or Background(
            context, self.name, lambda: self._round(context), LOOK_SECONDS
        )
        self._background.start()

    def _round(self, context: Context) -> None:
        self.look(context)
        for pause in self._starting_pauses:
            time.sleep(pause)
            self.look(context)

    def look(self, context: Context) -> None:
        """Check once. Other steps report a bucket that does not answer."""
        with suppress(CloudError):
            self._write(context)

    def _write(self, context: Context) -> None:
        content = json.dumps(gather(context), sort_keys=True).encode()
        if content == self._written and time.monotonic() - self._at < REPEAT_SECONDS:
            return
        keys = Keys(context.machine.uid)
        context.cloud.put(keys.settings(context.machine.name), content)
        self._written, self._at = content, time.monotonic()
        found = context.cloud.list(keys.all_settings)
        newest = max((one.modified for one in found), default=0.0)
        for one in found:
            if newest - one.modified > FORGET_SECONDS:
                context.cloud.delete(one.key)


def gather(context: Context) -> dict[str, Any]:
    """Everything that is looked at, of what runs here."""
    root = context.paths.root
    return {
        "role": context.machine.role,
        "flags": {name: flags(name, root / "proc") for name in PROGRAMS},
        "files": dict(files(root)),
        "etcd": read(Files(context.paths.etcd_configuration).configuration),
        "kubelet": kubelet(context) if context.machine.role is Role.MASTER else {},
        "kube-proxy": proxy() if context.machine.role is Role.MASTER else {},
        "audit": read(root / kubeadm.AUDIT_FILE.lstrip("/")).get("rules", []),
        "encryption": [
            # The names of providers alone: beside them are keys.
            [next(iter(provider)) for provider in one["providers"]]
            for one in read(root / kubeadm.ENCRYPTION_FILE.lstrip("/")).get("resources", ())
        ],
    }


def flags(program: str, proc: Path) -> dict[str, str] | None:
    """A program's command-line flags; None if it does not run."""
    for process in processes(program, proc):
        with suppress(OSError):
            words = (proc / str(process) / "cmdline").read_text(errors="replace").split("\0")
            pairs = (word.removeprefix("--").partition("=") for word in words if word.startswith("--"))
            return {name: value if equals else "true" for name, equals, value in pairs}
    return None


def files(root: Path) -> Iterator[tuple[str, dict[str, str]]]:
    """Path → owner and permissions, and of a certificate which one it is."""
    for path in (path for where in WHERE for path in root.glob(where)):
        # It may be replaced meanwhile.
        with suppress(FileNotFoundError):
            found = {"owner": f"{named(path.owner)}:{named(path.group)}", "mode": f"{path.stat().st_mode & 0o7777:o}"}
            if path.suffix == ".crt":
                found["sha256"] = hashlib.sha256(path.read_bytes()).hexdigest()
            yield f"/{path.relative_to(root)}", found


def named(owner: Callable[[], str]) -> str:
    """A user or a group; one without a name is nobody whom this machine knows."""
    try:
        return owner()
    except KeyError:
        return "?"


def read(path: Path) -> dict[str, Any]:
    """A file of ours; empty where it is not there."""
    try:
        found: dict[str, Any] = json.loads(path.read_text())
    except FileNotFoundError:
        return {}
    return found


def kubelet(context: Context) -> dict[str, Any]:
    """Its configuration with every default, as it says itself."""
    with suppress(ReadError):
        answer = Reader(context).get(f"/api/v1/nodes/{context.machine.name}/proxy/configz") or {}
        return dict(answer.get("kubeletconfig", {}))
    return {}


def proxy() -> dict[str, Any]:
    """kube-proxy's, which only this machine can ask."""
    with suppress(OSError, ValueError), urllib.request.urlopen(PROXY, timeout=2) as answer:
        return dict(json.load(answer).get("kubeproxy.config.k8s.io", {}))
    return {}
