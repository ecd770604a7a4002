"""A fake bucket whose machines follow the desired configuration."""

import builtins
from collections.abc import Callable, Mapping
from http import HTTPStatus
from typing import Any

from kube_ha.local.clients.client import CloudRefusalError
from kube_ha.node.base.machine import Role
from kube_ha.node.configuration import DESIRED, Configuration, Failure, Part, Progress, progress_key

UID = "uid-1"


class FakeBucket:
    """One machine acts on each read of a revision's progress, so a caller that does not wait sees no result."""

    def __init__(self, *machines: str) -> None:
        self.objects: dict[str, bytes] = {}
        self.running = dict.fromkeys(machines, Configuration())
        self.stuck: set[str] = set()
        self.ignores_failures = False
        self.on_put: Callable[[], None] = lambda: None

    def flags(self) -> builtins.list[dict[str, tuple[str, ...]]]:
        return [configuration.component(Part.API_SERVER).flags for configuration in self.running.values()]

    def list(self, prefix: str) -> builtins.list[dict[str, Any]]:
        return [{"key": key} for key in self.objects if key.startswith(prefix)]

    def get(self, key: str) -> tuple[bytes, str]:
        if key.startswith("clusters/"):
            self._advance()
        if key not in self.objects:
            raise CloudRefusalError(HTTPStatus.NOT_FOUND, key)
        return self.objects[key], ""

    def put(self, key: str, content: bytes, headers: Mapping[str, str]) -> str:
        self.objects[key] = content
        self.on_put()
        return ""

    def delete(self, key: str) -> None:
        self.objects.pop(key, None)

    def _advance(self) -> None:
        desired = Configuration.model_validate_json(self.objects[DESIRED])
        key = progress_key(UID, desired.revision)
        progress = Progress.model_validate_json(self.objects.get(key, b"{}"))
        name = min(self.running.keys() - {*progress.applied, *progress.notes, *self.stuck}, default=None)
        if name is None or (progress.failure and not self.ignores_failures):
            return
        if desired.component(Part.API_SERVER).flags.get("goaway-chance") == ("0.5",):
            failure = progress.failure or Failure(revision=desired.revision, machine=name, message="exited")
            update = {"failure": failure, "notes": {**progress.notes, name: "reconfiguring kube-apiserver"}}
        else:
            self.running[name] = desired
            update = {"applied": {**progress.applied, name: Role.MASTER}}
        self.objects[key] = progress.model_copy(update=update).encode()
