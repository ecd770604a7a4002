"""Rewrites every Secret so that the API server encrypts it with the current key.

Each Secret gets an empty patch. The API server then stores the Secret again if an older key encrypted it (`stale` in
storage/etcd3/store.go). Secrets that already use the current key are not rewritten, so the process is safe to interrupt
and repeat. Only names are listed, and no Secret's content is kept on the workstation.
"""

import json
from collections.abc import Callable, Sequence
from functools import partial
from http import HTTPStatus
from typing import Final

from kube_ha.node.base import waiting
from kube_ha.node.base.common_objects import read_encrypted, read_order
from kube_ha.node.etcd.record import Encrypted, Keys
from kube_ha.node.keys import encryption
from kube_ha.node.kubernetes.api.errors import status_in
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import step, update_progress

BATCH_SIZE: Final = 500
"""Number of Secrets to re-encrypt with one kubectl command. A busy API server rewrites about 40 per second."""
RETRY_SECONDS: Final = 300.0
"""How long to retry a batch of Secrets whose re-encryption fails.

The time is long because the only control plane node of a small stack may still be starting.
"""
POLL_SECONDS: Final = 2.0

Name = tuple[str, str]
"""A Secret's (namespace, name)."""


def is_recorded(storage: ClusterStorage, number: int) -> bool:
    """Return whether all Secrets were encrypted with this key after the last restore."""
    record = read_encrypted(storage.store, storage.uid)
    return record is not None and record.key == encryption.name(number)


def reencrypt_and_record(kubectl: Kubectl, storage: ClusterStorage, number: int) -> None:
    """Every API server must already write with this key. The record lets new API servers drop the older keys."""
    restored = read_order(storage.store, storage.uid)
    with step("re-encrypting all Secrets"):
        reencrypt_secrets(kubectl)
    record = Encrypted(key=encryption.name(number), generation=restored.generation if restored else 0)
    storage.store.put(Keys(storage.uid).encrypted, record.encode())


def reencrypt_secrets(kubectl: Kubectl) -> None:
    names = _with_retries(partial(list_secrets, kubectl))
    for begin in range(0, len(names), BATCH_SIZE):
        page = names[begin : begin + BATCH_SIZE]
        _with_retries(partial(touch, kubectl, page))
        update_progress(f"{begin + len(page)} of {len(names)}")


def list_secrets(kubectl: Kubectl) -> Sequence[Name]:
    """Return the namespace and name of every Secret.

    kubectl's table output is used, because the API server then sends only metadata and not the Secrets' content.
    """
    lines = kubectl.run("get", "secrets", "--all-namespaces", "--no-headers", f"--chunk-size={BATCH_SIZE}").splitlines()
    return [(namespace, name) for namespace, name, *_ in map(str.split, lines)]


def touch(kubectl: Kubectl, page: Sequence[Name]) -> None:
    """Apply an empty patch to each Secret in `page`, which makes the API server re-encrypt it with the current key.

    Secrets that no longer exist are skipped. Raise `RefusedError` on any other failure.
    """
    items = [
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": namespace, "name": name}}
        for namespace, name in page
    ]
    document = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    try:
        kubectl.run("patch", "--filename=-", "--type=merge", "--patch={}", "--output=name", typed=document)
    except RefusedError as error:
        failed = [
            line
            for line in str(error).removeprefix("kubectl: ").splitlines()
            if status_in(line) != HTTPStatus.NOT_FOUND
        ]
        if failed:
            raise RefusedError("; ".join(failed[:3])) from None


def _with_retries[ResultT](operation: Callable[[], ResultT]) -> ResultT:
    try:
        return waiting.retry_call(operation, RefusedError, lambda _: True, RETRY_SECONDS, POLL_SECONDS)
    except RefusedError as error:
        raise RefusedError(
            f"could not re-encrypt all Secrets within {RETRY_SECONDS:.0f} s: {error}. The old key is still active."
            " Fix the cause of this error, then run the same command again"
        ) from None
