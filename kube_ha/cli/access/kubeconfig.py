"""`kube-ha kubeconfig`, and helpers that save the administrator's kubeconfig."""

import hashlib
import json
import os
import sys
from contextlib import suppress
from pathlib import Path

import yaml

from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.operations.access.kubeconfig import (
    TIMEOUT_SECONDS,
    ca_certificates,
    cluster_entry,
    endpoint,
    is_api_reachable,
    missing_plugin_hint,
    via_local_port,
)
from kube_ha.operations.base.stack_state import stack_outputs
from kube_ha.toolchain import environment

__all__ = [
    "TIMEOUT_SECONDS",
    "ca_certificates",
    "cluster_entry",
    "endpoint",
    "is_api_reachable",
    "missing_plugin_hint",
    "via_local_port",
]


def print_kubeconfig(engine: Engine) -> int:
    sys.stdout.write(admin_kubeconfig(engine))
    return 0


def admin_kubeconfig(engine: Engine) -> str:
    """Return the stack's kubeconfig. Pulumi needs a second to decrypt it, so prefer the file from `kube-ha up`."""
    in_state = stack_outputs(engine.resources()).get("kubeconfig")
    if isinstance(in_state, str):
        return in_state
    saved = ""
    with suppress(OSError, ValueError):
        saved = kubeconfig_path(engine.stack).read_text() if in_state else ""
        if saved and digest_path(kubeconfig_path(engine.stack)).read_text() == digest(engine, saved):
            return saved
    outputs = engine.outputs() if engine.resources() else {}
    if "kubeconfig" not in outputs:
        raise EngineError(f"stack {engine.stack} is not deployed. Run `kube-ha up --stack {engine.stack}` first")
    if saved and saved == outputs["kubeconfig"]:
        with suppress(OSError):
            write_private(digest_path(kubeconfig_path(engine.stack)), digest(engine, saved))
    return str(outputs["kubeconfig"])


def save(engine: Engine, path: Path) -> None:
    text = admin_kubeconfig(engine)
    write_private(path, text)
    write_private(digest_path(path), digest(engine, text))


def save_reachable(engine: Engine, path: Path, text: str, working: str) -> None:
    """Save the kubeconfig that works from here. If it differs from the stack's `text`, record the need for a tunnel."""
    write_private(path, working)
    if working != text:
        write_private(digest_path(path), f"{digest(engine, working)} {cluster_entry(yaml.safe_load(text))['server']}")


def behind_tunnel(engine: Engine) -> str | None:
    """Return the stack's kubeconfig if the last `up` or `connect` needed a tunnel, and the file is still current."""
    if not stack_outputs(engine.resources()).get("kubeconfig"):
        return None
    with suppress(OSError, ValueError):
        path = kubeconfig_path(engine.stack, engine.cluster)
        saved, (checksum, server) = path.read_text(), digest_path(path).read_text().split()
        if checksum == digest(engine, saved):
            document = yaml.safe_load(saved)
            cluster_entry(document)["server"] = server
            return yaml.safe_dump(document, sort_keys=False)
    return None


def digest(engine: Engine, text: str) -> str:
    """Return a hash of a kubeconfig and of the encrypted output. It changes with an update, and with an edit."""
    encrypted = stack_outputs(engine.resources()).get("kubeconfig")
    return hashlib.sha256(json.dumps([encrypted, text], sort_keys=True).encode()).hexdigest()


def digest_path(path: Path) -> Path:
    return path.with_name(f".{path.name}.sha256")


def kubeconfig_path(stack: str, cluster: str = "") -> Path:
    """Return the path of a cluster's kubeconfig. Create its folder if needed, and hide the folder from git."""
    folder = environment.state()
    folder.mkdir(mode=0o700, exist_ok=True)
    if not (folder / ".gitignore").exists():
        (folder / ".gitignore").write_text("*\n")
    name = stack if cluster in ("", stack) else f"{stack}-{cluster}"
    return folder / f"kubeconfig-{name.replace('/', '-')}"


def write_private(path: Path, text: str) -> None:
    """Write a file atomically. The file is never readable by other users, even temporarily."""
    temporary = path.with_name(f".{path.name}.new")
    temporary.unlink(missing_ok=True)
    with os.fdopen(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        file.write(text)
    temporary.replace(path)
