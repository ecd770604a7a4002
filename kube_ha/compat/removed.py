"""Released functions and constants that kube-ha no longer uses. `old_members.json` leads their old names here."""

import os
import shutil
import sys
import threading
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, TypeVar

from kube_ha.hosts.fleet import Host
from kube_ha.hosts.rollout import pending_of
from kube_ha.node.base.released_sentences import CHECKS_FAILED, CHECKS_PENDING
from kube_ha.node.base.step import StepError
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.boot import apt_archive
from kube_ha.node.etcd.health import Level

T = TypeVar("T")
PARSING: Final = threading.Lock()
Checksums = Mapping[str, Mapping[str, str]]
SERVING_PATH: Final = Level.SERVING.value
LIVENESS_PATH: Final = Level.LIVE.value
COMPRESSED_STATES: Final = (".gz", ".zst")
NOT_FOUND: Final = "Error from server (NotFound)"
GPGV: Final = ("gpgv",)
OPERATORS: Final = {"In": "{} in ({})", "NotIn": "{} notin ({})", "Exists": "{}", "DoesNotExist": "!{}"}


def must_be_evicted(pod: Mapping[str, Any]) -> bool:
    metadata = pod["metadata"]
    stays = any(owner["kind"] in ("DaemonSet", "Node") for owner in metadata.get("ownerReferences", ()))
    return not (stays or "deletionTimestamp" in metadata or pod["status"].get("phase") in ("Succeeded", "Failed"))


def label_selector(selector: Mapping[str, Any]) -> str:
    terms = [f"{key}={value}" for key, value in selector.get("matchLabels", {}).items()]
    for term in selector.get("matchExpressions", ()):
        terms.append(OPERATORS[term["operator"]].format(term["key"], ",".join(term.get("values", ()))))
    return ",".join(terms)


def await_gpgv() -> None:
    if not wait_until(lambda: shutil.which("gpgv"), apt_archive.TIMEOUT_SECONDS, 1):
        raise StepError("gpgv is not installed yet")


def describe_host(host: Host, status: Mapping[str, Any]) -> str:
    pending = pending_of(host, status)
    return pending.reason if pending else ""


def checks_have_failed(message: str) -> bool:
    return CHECKS_FAILED in message


def find_checks_report(message: str) -> str:
    if checks_have_failed(message):
        return message[message.index(CHECKS_FAILED) :]
    return CHECKS_PENDING if CHECKS_PENDING in message else ""


def link_environment(folder: Path) -> None:
    if sys.prefix != sys.base_prefix and not os.path.lexists(folder / ".venv"):
        (folder / ".venv").symlink_to(sys.prefix)
