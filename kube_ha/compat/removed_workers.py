"""Released names from the time when a worker's user data held its scripts and programs.

A function that returned such a script now returns a script that calls the worker's program.
"""

import base64
import gzip
import hashlib
import shlex
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any, Final

from kube_ha.node.base.machine import Artifact
from kube_ha.node.boot.bare_source import bare
from kube_ha.node.kubernetes import ecr_provider, host_configuration
from kube_ha.node.kubernetes.api.node_client import NodeClient
from kube_ha.node.network import cni, failover, repairing
from kube_ha.node.program import installed
from kube_ha.node.workers import configuring, draining, service, specification, worker
from kube_ha.node.workers.worker_configuration import WorkerConfiguration
from kube_ha.toolchain import cache
from kube_ha.toolchain.machines import artifacts

FAILOVER: Final = "/usr/local/sbin/kube-ha-api-failover"
REPAIR: Final = "/usr/local/sbin/kube-ha-repair"
DRAIN: Final = "/usr/local/sbin/kube-ha-drain"
CONFIGURE: Final = "/usr/local/sbin/kube-ha-configure"
PREPARE: Final = "/usr/local/sbin/kube-ha-prepare-worker"
COMPLETE: Final = "/usr/local/sbin/kube-ha-complete-join"
OBTAIN: Final = "/usr/local/sbin/kube-ha-obtain"
ECR_PROVIDER: Final = ecr_provider.program()
PREFIX: Final = "artifacts/"
UNLOCK: Final = ""
"""Shell commands that made a container's kernel paths writable. The command `prepare` does that."""
PROGRAMS: Final = {
    "api-failover": failover,
    "worker-drain": draining,
    "worker-configure": configuring,
    "repair": repairing,
}


def forwarding_script(command: str, *_: object, module: str = "workers", **__: object) -> str:
    return f"#!/bin/sh\nPYTHONPATH=/{installed.RUNNING} exec python3 -u -m kube_ha.node.{module} {command}\n"


failover_program = partial(forwarding_script, '"$@"', module="network.api_failover")
repair_program = partial(forwarding_script, "repair")
drain_program = partial(forwarding_script, "drain")
configure_program = partial(forwarding_script, "run")
prepare = partial(forwarding_script, "prepare")
complete = partial(forwarding_script, "complete-join")


def call(file: Artifact, *, own_plugin: bool) -> str:
    obtain = shlex.join(["obtain", file.key.removeprefix(PREFIX), file.path])
    is_kept = own_plugin and cni.replaceable(file.path)
    return f"{{ [ -e {shlex.quote(file.path)} ] || {obtain}; }}" if is_kept else obtain


def register_service(described: specification.Worker) -> str:
    return configuring.service()


def group_units(described: specification.Worker) -> dict[str, str]:
    ready = {name: text for name, text in worker.units(described).items() if name == specification.READY_UNIT}
    return {**ready, configuring.UNIT: configuring.service()} if described.secret else {}


def configuration_source(described: specification.Worker) -> str:
    return described.encode()


def runs_everywhere(described: specification.Worker) -> bool:
    return True


def fetches(described: specification.Worker, path: str) -> bool:
    return any(file.path == path for file in described.files)


def condensed(text: str) -> str:
    lines = (line.strip() for line in text.splitlines())
    return "".join(f"{line}\n" for line in lines if line and not line.startswith("# "))


def file_entry(path: str, text: str) -> dict[str, str]:
    return {"path": path, "permissions": f"{worker.file_mode(path):04o}", "content": condensed(text)}


def packed(path: str, source: str, *, compressed: bool = False) -> dict[str, str]:
    entry = {"path": path, "permissions": "0755", "content": source if source.startswith("#!/bin/sh") else bare(source)}
    content = base64.b64encode(gzip.compress(entry["content"].encode())).decode()
    return {**entry, "encoding": "gz+b64", "content": content} if compressed else entry


def script_artifact(name: str, text: str, path: str) -> artifacts.Artifact:
    sha256 = hashlib.sha256(text.encode()).hexdigest()
    host_configuration.write(source := cache.root() / "agent" / f"{name}-{sha256}", text, 0o644)
    return artifacts.Artifact(
        name=name, version="1", source=source, sha256=sha256, path=path, executable=True, roles=()
    )


def worker_script(name: str) -> artifacts.Artifact:
    program, path = {
        "api-failover": (failover_program, FAILOVER),
        "worker-drain": (drain_program, DRAIN),
        "worker-configure": (configure_program, CONFIGURE),
        "repair": (repair_program, REPAIR),
    }[name]
    return script_artifact(name, program(), path)


def session_manager_script() -> artifacts.Artifact:
    path = "/usr/local/sbin/kube-ha-session-manager"
    return script_artifact("worker-session-manager", forwarding_script("session-manager"), path)


class Worker(WorkerConfiguration):
    def __init__(self, root: Path, restart: Callable[[str], str | None] = host_configuration.restart) -> None:
        self.described = specification.Worker.read(root / specification.WORKER_FILE.lstrip("/"))
        super().__init__(self.described, installed.Installed(root), root, restart)


def watch(configuration: Worker) -> None:
    service.watch(NodeClient(configuration.described.endpoint), configuration.described.node, configuration)


def call_api(endpoint: str, method: str, path: str, body: Any = None) -> Iterator[Any]:
    yield NodeClient(endpoint)(method, path, body)


def substitute_images(endpoint: str, root: Path = Path("/")) -> None:
    service.substitute_images(NodeClient(endpoint), root)


def keep_images(endpoint: str) -> None:
    service.keep_images(NodeClient(endpoint))
