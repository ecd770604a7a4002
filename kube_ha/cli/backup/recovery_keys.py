"""`kube-ha recovery-keys` and `kube-ha adopt-keys`: export and import the keys needed to restore into another stack."""

import base64
import json
import secrets
from pathlib import Path

from kube_ha.cli.access.kubeconfig import write_private
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.keys.key_generations import write_generations as write_settings
from kube_ha.control_plane import recovery
from kube_ha.control_plane.recovery import COPIED
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.keys.encryption import KEY_BYTES
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.keys.generations import SERVICE_KEYS
from kube_ha.settings.authorities import FIRST, AuthoritySettings
from kube_ha.settings.text import text_files
from kube_ha.toolchain.progress import print_info


def export_keys(storage: ClusterStorage, file: Path) -> int:
    """Write the cluster's newest recovery keys as JSON to a file that only its owner can read.

    These are the CAs and keys that another stack needs to restore this cluster's snapshots.

    Raises:
        RefusedError: No keys are stored yet, or the file already exists.
    """
    if file.exists():
        raise RefusedError(f"{file} already exists. Choose another file name")
    latest = read_newest(storage)
    if latest is None:
        raise RefusedError(
            "no recovery keys are stored yet. A control plane node stores them once the cluster is running"
        )
    key, text = latest
    write_private(file, text)
    print_info(
        f"read the recovery keys from {key} in the cluster's bucket and wrote them, unencrypted, to {file}."
        " Keep this file safe, because it gives full control of the cluster"
    )
    return 0


def read_newest(storage: ClusterStorage) -> tuple[str, str] | None:
    """Return the newest recovery keys in the cluster's bucket, or None if the bucket has none.

    The result is a pair: the name of the bucket object, and its decrypted JSON.

    Raises:
        CloudError: The keys cannot be read or decrypted.
    """
    if any(entry.key == COPIED for entry in storage.store.list(COPIED)):
        return COPIED, storage.store.get(COPIED)[0].decode()
    stored = storage.store.list(SnapshotKeys(storage.uid).recovery)
    if not stored:
        return None
    key = max(stored, key=lambda entry: entry.modified).key
    return key, storage.store.unwrap(storage.store.get(key)[0]).decode()


def adopt(engine: Engine, file: Path) -> int:
    """Store another cluster's keys as a secret in the configuration of a stack that is not deployed yet.

    Raises:
        RefusedError: The stack is already deployed, or the file does not contain valid recovery keys.
    """
    if engine.resources():
        raise RefusedError(
            f"stack {engine.stack} is already deployed, and its keys cannot be replaced. Choose a stack that"
            " is not deployed yet"
        )
    try:
        text = from_kubeadm_pki(file) if file.is_dir() else text_files.read(file)
        recovery.parse(text)
    except OSError as error:
        raise RefusedError(
            f"{error.filename}: {error.strerror}. To create the file, run `kube-ha recovery-keys` on the original stack"
        ) from None
    except recovery.RecoveryKeysError as error:
        raise RefusedError(f"{file}: {error}") from None
    store_in_stack(engine, text)
    print_info(
        f"stored the keys from {file} in stack {engine.stack} as the secret `{recovery.NAMESPACE}:{recovery.NAME}`."
        f" Next: `kube-ha up --stack {engine.stack}`"
    )
    return 0


def store_in_stack(engine: Engine, text: str) -> None:
    engine.select()
    engine.read(
        "config", "set", "--secret", f"{recovery.NAMESPACE}:{recovery.NAME}", "--stack", engine.stack, typed=text
    )
    if (generation := recovery.generation(recovery.parse(text))) != FIRST:
        write_settings(engine, SERVICE_KEYS, AuthoritySettings(signing=generation, trusted=(generation,)))


def from_kubeadm_pki(pki: Path) -> str:
    """Convert a copy of a kubeadm cluster's `/etc/kubernetes/pki` to the JSON that `kube-ha recovery-keys` writes.

    The Secret encryption key is newly generated, because kubeadm does not encrypt Secrets by default. If a file is
    missing or unreadable, the error is passed on to the caller.
    """

    def pair(base: str, certificate: str = "certificate", extension: str = "crt") -> dict[str, str]:
        return {certificate: text_files.read(pki / f"{base}.{extension}"), "key": text_files.read(pki / f"{base}.key")}

    keys = {
        "encryption-at-rest": {
            "key": base64.b64encode(secrets.token_bytes(KEY_BYTES)).decode(),
            recovery.FIRST_UNEXPOSED: str(FIRST),
        },
        "front-proxy-ca": pair("front-proxy-ca"),
        "kubernetes-ca": pair("ca"),
        "service-account": pair("sa", "public", "pub"),
    }
    return json.dumps(keys)
