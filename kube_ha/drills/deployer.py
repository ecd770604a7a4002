"""Change an API server flag through the stack's bucket, as `pulumi up` does, and restore the stack's configuration.

A drill starts only if `DESIRED` equals `WORKING`, and never writes `WORKING`. So any later process can undo its change.
"""

import secrets
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Final

from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.fault import Machine
from kube_ha.local.clients.bucket_client import BucketClient
from kube_ha.local.clients.client import CloudRefusalError, UnreachableError
from kube_ha.node.base import codes
from kube_ha.node.base.machine import Role
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.configuration import DESIRED, WORKING, Configuration, Part, Progress, progress_key

REVISION_PREFIX: Final = "drill-"
"""Start of the names of a drill's revisions. The names of Pulumi's revisions start with a digit."""
HARMLESS_FLAG: Final = "max-requests-inflight"
HARMLESS_DEFAULT: Final = 400
BROKEN_FLAGS: Final = {"goaway-chance": ("0.5",)}
"""Flags that pass the preview. The API server exits, because it accepts at most 0.02."""
SECONDS_PER_MACHINE: Final = 180.0
POLL_SECONDS: Final = 0.25


def with_flags(base: Configuration, increase: int, *, broken: bool) -> Configuration:
    """Return `base` with a higher request limit and, if `broken`, with flags that make the API server exit.

    The limit also changes if `broken`. The kubelet then sees a new pod, without the restart back-off of an earlier run.
    """
    component = base.component(Part.API_SERVER)
    limit = int(component.flags.get(HARMLESS_FLAG, ("0",))[-1]) or HARMLESS_DEFAULT
    flags = {**component.flags, HARMLESS_FLAG: (str(limit + increase),), **(BROKEN_FLAGS if broken else {})}
    components = {**base.components, Part.API_SERVER.value: component.model_copy(update={"flags": flags})}
    return base.model_copy(update={"components": components})


def rollout_problems(progress: Progress, machines: Sequence[Machine], *, broken: bool) -> list[str]:
    """Return why a rollout is not complete or, if `broken`, why it did not stop at the first node."""
    failure = progress.failure
    if not broken:
        if failure:
            return [f"{failure.machine} rejected a valid configuration: {failure.message}"]
        return [
            f"{machine.name} has not applied the configuration: {progress.notes.get(machine.name, 'no report')}"
            for machine in machines
            if machine.name not in progress.applied
        ]
    if failure is None:
        return ["no node rejected the broken flag"]
    tried = {
        failure.machine,
        *(name for name, role in progress.applied.items() if role is Role.MASTER),
        *progress.in_stage(codes.RECONFIGURING),
    }
    return [f"more than one node tried the broken flag: {', '.join(sorted(tried))}"] if len(tried) > 1 else []


@dataclass(frozen=True)
class Deployer:
    """Writes the configuration of a local stack. Every method can raise `InjectionError`."""

    bucket: BucketClient
    uid: str
    machines: Sequence[Machine]
    """The control plane nodes and the dedicated etcd machines."""
    first: Configuration = field(default_factory=Configuration)
    """The configuration that the machines use while the bucket has none."""

    def change_flag(self, *, broken: bool) -> None:
        """Write a revision, and wait until all machines run it, one has rejected it, or the time runs out."""
        with _as_injection_error():
            working = self._get(WORKING)
            if self._get(DESIRED) != working:
                raise InjectionError(
                    "cannot change a flag, because the stack's last change of settings has not finished. Run"
                    " `kube-ha up` first."
                )
            self._roll_out(with_flags(self._or_first(working), 1 + int(time.time()) % 1000, broken=broken))

    def problems(self, *, broken: bool) -> list[str]:
        """Return what went wrong in the rollout that `change_flag` started."""
        with _as_injection_error():
            return rollout_problems(self._progress(_parse(self._get(DESIRED)).revision), self.machines, broken=broken)

    def restore(self) -> None:
        """Undo the change of this or an earlier drill on the machines and in the bucket, if there is a change."""
        with _as_injection_error():
            if not _parse(self._get(DESIRED)).revision.startswith(REVISION_PREFIX):
                return
            # The stack's own revision cannot be awaited, because its progress already lists every machine.
            working = self._get(WORKING)
            if problems := rollout_problems(self._roll_out(self._or_first(working)), self.machines, broken=False):
                raise InjectionError(
                    f"cannot restore the stack's configuration: {'; '.join(problems)}. Check the cluster with"
                    " `kube-ha status`. The next drill tries again."
                )
            if working is None:
                self.bucket.delete(DESIRED)
            else:
                self.bucket.put(DESIRED, working, {})
            for item in self.bucket.list(progress_key(self.uid, REVISION_PREFIX).removesuffix(".json")):
                self.bucket.delete(item["key"])

    def _or_first(self, working: bytes | None) -> Configuration:
        return self.first if working is None else _parse(working)

    def _roll_out(self, configuration: Configuration) -> Progress:
        revision = REVISION_PREFIX + secrets.token_hex(6)
        self.bucket.put(DESIRED, configuration.model_copy(update={"revision": revision}).encode(), {})

        def has_ended() -> bool:
            progress = self._progress(revision)
            return progress.failure is not None or all(machine.name in progress.applied for machine in self.machines)

        wait_until(has_ended, SECONDS_PER_MACHINE * len(self.machines), POLL_SECONDS)
        return self._progress(revision)

    def _progress(self, revision: str) -> Progress:
        return Progress.model_validate_json(self._get(progress_key(self.uid, revision)) or b"{}")

    def _get(self, key: str) -> bytes | None:
        try:
            return self.bucket.get(key)[0]
        except CloudRefusalError as error:
            if error.status == HTTPStatus.NOT_FOUND:
                return None
            raise


def _parse(content: bytes | None) -> Configuration:
    return Configuration.model_validate_json(content or b"{}")


@contextmanager
def _as_injection_error() -> Iterator[None]:
    try:
        yield
    except (CloudRefusalError, UnreachableError) as error:
        raise InjectionError(f"cannot access the stack's configuration in its bucket: {error}") from error
