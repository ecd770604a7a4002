"""Find the components that exit instead of running, and read each one's own error from its log."""

import re
import time
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import read_tail
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context
from kube_ha.node.etcd import etcd
from kube_ha.node.kubernetes import containerd, kubelet, static_pods
from kube_ha.node.kubernetes.host_configuration import FATAL, error_line

STATIC_PODS: Final = (static_pods.API_SERVER, *static_pods.ELECTED)
UNITS: Final = {"etcd": etcd.UNIT, "containerd": containerd.UNIT, "kubelet": kubelet.UNIT}
TAIL_BYTES: Final = 64 * 1024
RECENT_SECONDS: Final = 10.0
"""Age up to which a journal line can explain an exit. systemd restarts each unit within a second."""
HOLD_SECONDS: Final = 10.0
"""Time for which a warning outlasts its last evidence, because a crashing component runs for a moment at each start."""
FAILED_UNIT: Final = re.compile(r"\.service: Main process exited, code=(exited|dumped), status=[1-9]")
SYSTEMD_LINE: Final = re.compile(r"^(\S+\.service: |(Start|Stopp)(ed|ing) |Failed to start ).*$", re.MULTILINE)


def subject(component: str) -> str:
    return f"{component}-exit"


class Exits:
    def __init__(self) -> None:
        self._seen: dict[str, float] = {}

    def check(self, context: Context) -> None:
        """Set a warning for each component that has exited with an error, and clear the other warnings."""
        running, now = static_pods.running_programs(), time.monotonic()
        for component in expected(context):
            if component not in running and (error := exit_error(context, component)):
                self._seen[component] = now
                context.warnings[subject(component)] = f"{component} exits with this error: {error}"
        for component, seen in tuple(self._seen.items()):
            if now - seen > HOLD_SECONDS:
                del self._seen[component]
                context.warnings.pop(subject(component), None)


def expected(context: Context) -> list[str]:
    names = ["etcd"] if context.machine.carries_member else []
    if context.machine.role is Role.MASTER:
        manifests = context.paths.root / static_pods.MANIFESTS
        names += ["containerd", "kubelet", *(name for name in STATIC_PODS if (manifests / f"{name}.yaml").is_file())]
    return names


def exit_error(context: Context, component: str) -> str:
    """Return the error with which a component that is not running has exited, or "" if it was stopped."""
    if component in UNITS:
        if not (context.paths.units / UNITS[component]).is_file():
            return ""
        journal = context.services.output_end(UNITS[component], time.monotonic() - RECENT_SECONDS)
        return error_line(SYSTEMD_LINE.sub("", journal)) if FAILED_UNIT.search(journal) else ""
    log = newest_pod_log(context.paths.root, component)
    return error_line(log) if re.search(FATAL, log, re.MULTILINE) else ""


def newest_pod_log(root: Path, component: str) -> str:
    """Return the end of the log of a static pod's last start, or "" if there is no log."""
    try:
        logs = (root / "var/log/pods").glob(f"kube-system_{component}-*/{component}/*.log")
        text = read_tail(max(logs, key=lambda log: log.stat().st_mtime), TAIL_BYTES)
    except (OSError, ValueError):
        return ""
    return static_pods.without_prefixes(text)
