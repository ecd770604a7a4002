"""Compare the rotation settings of a stack with those of its last update and of its machines.

Each rotation creates a numbered version of the CAs or keys, called a generation. The settings select the generations in
use.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.stack import NAMESPACE, Settings
from kube_ha.settings.state.records import Declaration


@dataclass(frozen=True)
class KeySet:
    """A set of keys that are rotated together."""

    name: str
    """Name of the stack setting that selects the versions of these keys.

    It is `authorities` for the CAs, and `keys` for the service account and Secret encryption keys. The same name is
    used in the ControlPlane component's inputs, and in the status that each machine writes to the bucket.
    """
    machine_roles: tuple[Literal["masters", "members"], ...]
    """Roles of the machines that hold these keys: `masters` (control plane nodes) or `members` (etcd members)."""

    @property
    def config_key(self) -> str:
        return f"{NAMESPACE}:{self.name}"

    @property
    def command(self) -> str:
        return "kube-ha rotate-cas" if self.name == "authorities" else f"kube-ha rotate-{self.name}"

    def from_settings(self, settings: Settings) -> AuthoritySettings:
        generations: AuthoritySettings = getattr(settings, self.name)
        return generations

    def from_record(self, record: Mapping[str, Any]) -> AuthoritySettings:
        """Return which version (generation) of these keys signs, and which versions are trusted.

        `record` is either the ControlPlane component's inputs or a machine's status from the bucket.
        """
        return AuthoritySettings.model_validate(record.get(self.name, {}))


CERTIFICATE_AUTHORITIES: Final = KeySet("authorities", machine_roles=("masters", "members"))
SERVICE_KEYS: Final = KeySet("keys", machine_roles=("masters",))
"""The keys that sign service account tokens and encrypt Secrets at rest."""
KEY_SETS: Final = (CERTIFICATE_AUTHORITIES, SERVICE_KEYS)


def require_single_step(key_set: KeySet, current: AuthoritySettings, wanted: AuthoritySettings, stack: str) -> None:
    if not wanted.reachable_from(current):
        raise RefusedError(
            f"cannot change the setting {key_set.config_key}: the change skips a rotation step, so old and new machines"
            f" would not trust each other. The deployed stack is {describe_generations(current)}. The update asks for"
            f" {describe_generations(wanted)}. The only allowed next step is {describe_generations(current.next_step)}."
            f" Undo the change, then run `{key_set.command} --stack {stack}` to perform that step"
        )


def require_arrival(pending: Sequence[str], current: AuthoritySettings) -> None:
    if pending:
        raise RefusedError(
            f"the previous rotation step ({describe_generations(current)}) has not reached"
            f" {', '.join(pending)} yet. These machines receive the step when they are replaced. Wait for"
            " that, then run this command again"
        )


def machine_names(declaration: Declaration, key_set: KeySet) -> set[str]:
    return {machine["name"] for role in key_set.machine_roles for machine in declaration[role]}


def pending_machines(
    declaration: Declaration, machines: Iterable[Mapping[str, Any]], key_set: KeySet, desired: AuthoritySettings
) -> Sequence[str]:
    """Return the names of the machines that a rotation step has not reached yet.

    The step has reached a machine once the machine reports the `desired` CA or key versions.
    """
    names = machine_names(declaration, key_set)
    return sorted(names - {record["machine"] for record in machines if key_set.from_record(record) == desired})


def read_machine_records(storage: ClusterStorage) -> list[dict[str, Any]]:
    prefix = Keys(storage.uid).presence("").removesuffix(".json")
    return [json.loads(storage.store.get(entry.key)[0]) for entry in storage.store.list(prefix)]


def describe_generations(generations: AuthoritySettings) -> str:
    return f"signing with generation {generations.signing}, trusting generations {list(generations.trusted)}"
