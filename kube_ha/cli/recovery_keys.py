"""`make recovery-keys`, `make adopt-keys`: the keys that a restore into another stack takes, out of one and into it."""

import base64
import json
import secrets
from pathlib import Path

from kube_ha.cli.authorities import KEYS
from kube_ha.cli.authorities import write as write_settings
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubeconfig import write_private
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.control_plane import recovery
from kube_ha.node.etcd.snapshots import SnapshotKeys
from kube_ha.node.kubernetes.encryption import KEY_BYTES
from kube_ha.settings import text_files
from kube_ha.settings.authorities import FIRST, AuthoritySettings
from kube_ha.toolchain.progress import say


def write(memory: Memory, file: Path) -> int:
    """Write the newest version as JSON, secret name → content, to a file that only its owner reads; the exit status.

    Raises:
        RefusedError: there is none, or the file is there already.
    """
    if file.exists():
        raise RefusedError(f"{file}: already exists; choose another file name")
    found = newest(memory)
    if found is None:
        raise RefusedError("no recovery keys are stored yet: a control plane node stores them once the cluster is up")
    key, text = found
    write_private(file, text)
    say(f"{key} decrypted to {file}: keep it safe, it gives full control of the cluster")
    return 0


def newest(memory: Memory) -> tuple[str, str] | None:
    """The newest version that masters stored: its object, and what it holds in the clear. Raises `CloudError`."""
    stored = memory.store.list(SnapshotKeys(memory.uid).recovery)
    if not stored:
        return None
    key = max(stored, key=lambda entry: entry.modified).key
    return key, memory.store.unwrap(memory.store.get(key)[0]).decode()


def adopt(engine: Engine, file: Path) -> int:
    """Give a stack that is not up yet the keys of another one's file, encrypted in its configuration; the exit status.

    Raises:
        RefusedError: the stack is up, or the file is not what `write` writes.
    """
    if engine.resources():
        raise RefusedError(
            f"stack {engine.stack} has its own keys already, which cannot be replaced;"
            " choose a stack that is not up yet"
        )
    try:
        text = of_kubeadm(file) if file.is_dir() else text_files.read(file)
        found = recovery.parse(text)
    except OSError as error:
        raise RefusedError(f"{error.filename}: {error.strerror}; recovery-keys of the other stack writes it") from None
    except recovery.RecoveryKeysError as error:
        raise RefusedError(f"{file}: {error}") from None
    engine.select()
    key = f"{recovery.NAMESPACE}:{recovery.NAME}"
    engine.read("config", "set", "--secret", key, "--stack", engine.stack, typed=text)
    if (number := recovery.generation(found)) != FIRST:
        write_settings(engine, KEYS, AuthoritySettings(signing=number, trusted=(number,)))
    say(f"stack {engine.stack} has the keys of {file}, encrypted, as {key}; next: make up")
    return 0


def of_kubeadm(pki: Path) -> str:
    """The same of a cluster that kubeadm made, from a copy of a master's `/etc/kubernetes/pki`. Raises as
    `text_files.read`. The key for Secrets is a new one: they are not encrypted there, unless somebody has seen to it.
    """

    def pair(base: str, certificate: str = "certificate", end: str = "crt") -> dict[str, str]:
        return {certificate: text_files.read(pki / f"{base}.{end}"), "key": text_files.read(pki / f"{base}.key")}

    keys = {
        "encryption-at-rest": {"key": base64.b64encode(secrets.token_bytes(KEY_BYTES)).decode()},
        "front-proxy-ca": pair("front-proxy-ca"),
        "kubernetes-ca": pair("ca"),
        "service-account": pair("sa", "public", "pub"),
    }
    return json.dumps(keys)
