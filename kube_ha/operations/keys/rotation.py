"""Check and finish a rotation step during a Pulumi update, whether a command or the user changed the setting."""

import os
from collections.abc import Iterator
from functools import partial
from typing import Final

from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.waiting import wait_until
from kube_ha.operations.access.kubeconfig import ca_certificates
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import PostponedError, RefusedError, UnreachableError
from kube_ha.operations.cluster import Cluster
from kube_ha.operations.keys import client_checks, generations, pod_trust, reencryption
from kube_ha.operations.keys.generations import CERTIFICATE_AUTHORITIES, KEY_SETS, SERVICE_KEYS, KeySet
from kube_ha.operations.steps import Step
from kube_ha.settings.authorities import FIRST, AuthoritySettings
from kube_ha.settings.stack import Settings
from kube_ha.settings.state import rotation_steps
from kube_ha.settings.state.records import Declaration
from kube_ha.toolchain.progress import warn

NOW_VARIABLE: Final = "KUBE_HA_ROTATE_NOW"
REGISTRATION_SECONDS: Final = 15.0
"""Time that a machine may need to report its generations after it has become ready."""


def guard(cluster: Cluster, *, is_preview: bool) -> None:
    """Raise `RefusedError` if the update takes an unsafe rotation step. A preview without access only warns."""
    changed = rotation_steps.changed(cluster.settings, cluster.saved)
    for key_set in (key_set for key_set in KEY_SETS if key_set.name in changed):
        try:
            check_step(cluster, key_set, is_preview=is_preview)
        except (UnreachableError, CloudError) as error:
            message = f"cannot check the rotation step in {key_set.config_key}: {error}\nThe update needs this access."
            if not is_preview:
                raise RefusedError(message) from None
            warn(message)


def check_step(cluster: Cluster, key_set: KeySet, *, is_preview: bool) -> None:
    declaration, wanted = cluster.declaration, key_set.from_settings(cluster.settings)
    if (current := key_set.from_record(declaration)) == wanted:
        # This update repeats a step that has passed the checks.
        return
    storage, names = cluster.storage(), generations.machine_names(declaration, key_set)
    records = [record for record in generations.read_machine_records(storage) if record["machine"] in names]
    running = {record["machine"]: key_set.from_record(record) for record in records}
    if key_set.name not in declaration:
        # kube-ha 0.3.0 and earlier did not save the step.
        current = next((step for step in running.values() if step != wanted), wanted)
    generations.require_single_step(key_set, current, wanted, cluster.stack)
    is_forward = wanted == current.next_step
    # A dead machine must not block the way back.
    reported = {name: running.get(name) for name in names} if is_forward else running
    generations.require_arrival(sorted(name for name in reported if reported[name] not in (current, wanted)), current)
    if wanted in running.values() or current == wanted or len(current.trusted) == 1:
        # The update resumes or undoes an unfinished step, or only adds trust.
        return
    if is_forward:
        check_clients(cluster, key_set, current)
    if key_set is SERVICE_KEYS and len(wanted.trusted) == 1 and not is_preview:
        # The step removes a key. A restore, a skipped follow-up or a step back may have left Secrets that need it.
        with cluster.kubectl() as kubectl:
            reencryption.reencrypt_and_record(kubectl, storage, wanted.signing)


def check_clients(cluster: Cluster, key_set: KeySet, current: AuthoritySettings) -> None:
    with cluster.kubectl() as kubectl:
        if key_set is SERVICE_KEYS:
            risks = list(client_checks.token_risks(kubectl, current))
        else:
            await_bundle(cluster, kubectl)
            find_workers = partial(pod_trust.old_workers, kubectl)
            risks = list(client_checks.worker_risks(find_workers, cluster.settings.cloud, current))
    if risks and os.environ.get(NOW_VARIABLE, "").strip().lower() not in ("yes", "true", "1"):
        raise RefusedError("\n".join([*risks, f"After a leak, set {NOW_VARIABLE}=yes to continue anyway."]))
    for risk in risks:
        warn(f"continuing because of {NOW_VARIABLE}: {risk}")


def follow_ups(settings: Settings) -> Iterator[Step]:
    if (cas := settings.authorities) != AuthoritySettings():
        name = "-".join(map(str, ("ca-bundle", cas.signing, *cas.trusted)))
        yield Step(name, "wait for the CA bundle to reach all namespaces", finish_cas)
    if (number := settings.keys.signing) != FIRST:
        yield Step(f"reencryption-{number}", f"encrypt all Secrets with key {number}", finish_keys)


def finish_cas(cluster: Cluster) -> None:
    require_updated_machines(cluster, CERTIFICATE_AUTHORITIES)
    with cluster.kubectl() as kubectl:
        await_bundle(cluster, kubectl)


def finish_keys(cluster: Cluster) -> None:
    storage, number = cluster.storage(), cluster.settings.keys.signing
    if not reencryption.is_recorded(storage, number):
        require_updated_machines(cluster, SERVICE_KEYS)
        with cluster.kubectl() as kubectl:
            reencryption.reencrypt_and_record(kubectl, storage, number)


def require_updated_machines(cluster: Cluster, key_set: KeySet) -> None:
    """Raise `PostponedError` if a machine lacks the step, as after an update with `waitForMachines: false`."""
    settings, storage = cluster.settings, cluster.storage()
    declared = Declaration(
        masters=[{"name": machine.name} for machine in settings.topology.masters],
        members=[{"name": machine.name} for machine in settings.topology.members],
    )

    def pending() -> str:
        records = generations.read_machine_records(storage)
        return ", ".join(generations.pending_machines(declared, records, key_set, key_set.from_settings(settings)))

    if not wait_until(lambda: not pending(), REGISTRATION_SECONDS, 1):
        raise PostponedError(f"the rotation step has not reached {pending()} yet")


def await_bundle(cluster: Cluster, kubectl: Kubectl) -> None:
    pod_trust.await_published(kubectl, pod_trust.fingerprints(ca_certificates(cluster.kubeconfig)))
