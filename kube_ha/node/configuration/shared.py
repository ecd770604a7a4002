"""Read the cluster configuration from the bucket, and record the progress of its rollout there."""

from collections.abc import Callable
from typing import Any, Final

from kube_ha.node.base import codes
from kube_ha.node.base.cloud import CloudError, ConflictError, NotFoundError
from kube_ha.node.base.step import Context
from kube_ha.node.configuration import WORKING, Configuration, Progress, progress_key
from kube_ha.node.kubernetes.pod_security import first_configuration

ATTEMPTS: Final = 10


def read_configuration(context: Context, key: str) -> Configuration | None:
    try:
        return Configuration.model_validate_json(context.cloud.get(key)[0])
    except NotFoundError:
        return None


def working_configuration(context: Context) -> Configuration:
    kubernetes = context.machine.kubernetes
    first = first_configuration(kubernetes.first_pod_security, protect=kubernetes.first_protection)
    return read_configuration(context, WORKING) or first


def read_progress(context: Context, revision: str) -> Progress:
    return _read(context, revision)[0]


def update_progress(context: Context, revision: str, changes: Callable[[Progress], dict[str, Any]]) -> Progress:
    """Set the fields that `changes` returns, without losing another machine's changes. Return the new progress."""
    for _ in range(ATTEMPTS):
        old, etag = _read(context, revision)
        new = old.model_copy(update=changes(old))
        try:
            if new != old:
                key = progress_key(context.machine.uid, revision)
                context.cloud.put(key, new.encode(), if_absent=etag is None, if_match=etag)
        except ConflictError:
            continue
        return new
    raise CloudError(f"cannot record the progress of configuration {revision}, because other machines keep writing it")


def note(context: Context, revision: str, text: str, subject: str = "", *, stage: str = codes.WORKING) -> None:
    """Record what this machine, or `subject`, is doing or waiting for. `pulumi up` shows the text."""
    context.log.changed(f"configuration {subject}".strip(), f"revision {revision}: {text}")
    key = subject or context.machine.name
    update_progress(
        context, revision, lambda old: {"notes": {**old.notes, key: text}, "stages": {**old.stages, key: stage}}
    )


def _read(context: Context, revision: str) -> tuple[Progress, str | None]:
    try:
        content, etag = context.cloud.get(progress_key(context.machine.uid, revision))
    except NotFoundError:
        return Progress(), None
    return Progress.model_validate_json(content), etag
