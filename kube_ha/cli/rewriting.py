"""Every Secret written anew, so that the API server encrypts it with the key of now.

The API server reads what an older key has encrypted, and writes such an object at any change, also at one that changes
nothing (`stale` in its storage/etcd3/store.go); what is encrypted with the key of now it leaves as it is. So this may
end at any point and begin again. Names alone are listed, and nothing of a Secret is kept here.
"""

import json
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final, TypeVar

from kube_ha import waiting
from kube_ha.cli.engine import EngineError
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.toolchain.progress import far

PAGE: Final = 500
"""About 40 are written in a second where processors are busy."""
SECONDS: Final = 300.0
"""How long a page may fail: the only master of a stack may just be starting."""
POLL_SECONDS: Final = 2.0

GONE: Final = "Error from server (NotFound)"

Name = tuple[str, str]
"""Namespace and name."""
Answer = TypeVar("Answer")


def encrypt_anew(kubectl: Kubectl) -> None:
    """Write every Secret.

    Raises:
        EngineError: one can't be written.
    """
    names = _patiently(partial(listed, kubectl))
    for begin in range(0, len(names), PAGE):
        page = names[begin : begin + PAGE]
        _patiently(partial(touch, kubectl, page))
        far(f"{begin + len(page)} of {len(names)}")


def listed(kubectl: Kubectl) -> Sequence[Name]:
    """Those that there are, without what they hold: of a table's rows the API server sends no more than metadata."""
    lines = kubectl.run("get", "secrets", "--all-namespaces", "--no-headers", f"--chunk-size={PAGE}").splitlines()
    return [(namespace, name) for namespace, name, *_ in map(str.split, lines)]


def touch(kubectl: Kubectl, page: Sequence[Name]) -> None:
    """Change nothing in them; one that was deleted meanwhile is fine. Raises `RefusedError`."""
    items = [
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": namespace, "name": name}}
        for namespace, name in page
    ]
    document = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    try:
        kubectl.run("patch", "--filename=-", "--type=merge", "--patch={}", "--output=name", typed=document)
    except RefusedError as error:
        failed = [line for line in str(error).removeprefix("kubectl: ").splitlines() if not line.startswith(GONE)]
        if failed:
            raise RefusedError("; ".join(failed[:3])) from None


def _patiently(ask: Callable[[], Answer]) -> Answer:
    try:
        return waiting.retried(ask, RefusedError, lambda _: True, SECONDS, POLL_SECONDS)
    except RefusedError as error:
        raise EngineError(
            f"not every Secret is encrypted with the new key, after {SECONDS:.0f} s: {error}; the old key"
            " stays. Mend what refuses the write, and run the same command again"
        ) from None
