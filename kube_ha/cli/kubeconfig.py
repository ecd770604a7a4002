"""`make kubeconfig`: the administrator's kubeconfig of a stack that is up, and how a desk gets at its API."""

import base64
import os
import shutil
import socket
import sys
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import yaml

from kube_ha import cluster_tls
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.toolchain import environment

PATIENCE_SECONDS: Final = 3.0


def show(engine: Engine) -> int:
    """Print it; the exit status."""
    sys.stdout.write(of(engine))
    return 0


def of(engine: Engine) -> str:
    """The text; who has it administers the cluster.

    Raises:
        EngineError: the stack is not up.
    """
    outputs = engine.outputs() if engine.resources() else {}
    if "kubeconfig" not in outputs:
        raise EngineError(f"stack {engine.stack} is not up: make up STACK={engine.stack}")
    return str(outputs["kubeconfig"])


def endpoint(kubeconfig: str) -> tuple[str, int]:
    """Host and port of the API."""
    server = urlsplit(cluster(yaml.safe_load(kubeconfig))["server"])
    return str(server.hostname), server.port or 443


def authorities(kubeconfig: str) -> bytes:
    """Certificates of those whom it trusts; none where the system's do."""
    return base64.b64decode(cluster(yaml.safe_load(kubeconfig)).get("certificate-authority-data") or "")


def through(kubeconfig: str, port: int) -> str:
    """The same cluster at a port of this machine that is forwarded to it; its certificate is checked as before."""
    document = yaml.safe_load(kubeconfig)
    found = cluster(document)
    found["tls-server-name"] = found.get("tls-server-name") or endpoint(kubeconfig)[0]
    found["server"] = f"https://127.0.0.1:{port}"
    return yaml.safe_dump(document, sort_keys=False)


def answers(kubeconfig: str) -> bool:
    """Whether the cluster's own API answers this machine; somebody else at its address is none."""
    found = cluster(yaml.safe_load(kubeconfig))
    host, port = endpoint(kubeconfig)
    own = authorities(kubeconfig).decode() or None
    try:
        with (
            socket.create_connection((host, port), PATIENCE_SECONDS) as plain,
            cluster_tls.trusting(own).wrap_socket(plain, server_hostname=found.get("tls-server-name", host)),
        ):
            return True
    except OSError:
        return False


def missing(kubeconfig: str) -> str:
    """kubectl's credential plugin and how to get it, if this machine lacks it; else nothing."""
    command = yaml.safe_load(kubeconfig)["users"][0]["user"].get("exec")
    if command is None or shutil.which(command["command"]):
        return ""
    return str(command.get("installHint") or f"{command['command']} is not installed")


def cluster(document: Any) -> dict[str, Any]:
    """Its only one."""
    found: dict[str, Any] = document["clusters"][0]["cluster"]
    return found


def kubeconfig_path(stack: str, cluster: str = "") -> Path:
    """Return the path of a cluster's kubeconfig. Create its folder if needed, and hide the folder from git."""
    folder = environment.state()
    folder.mkdir(mode=0o700, exist_ok=True)
    if not (folder / ".gitignore").exists():
        (folder / ".gitignore").write_text("*\n")
    name = stack if cluster in ("", stack) else f"{stack}-{cluster}"
    return folder / f"kubeconfig-{name.replace('/', '-')}"


def write_private(path: Path, text: str) -> None:
    """Write a file that only its owner may read, at no moment otherwise."""
    fresh = path.with_name(f".{path.name}.new")
    fresh.unlink(missing_ok=True)
    with os.fdopen(os.open(fresh, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        file.write(text)
    fresh.replace(path)
