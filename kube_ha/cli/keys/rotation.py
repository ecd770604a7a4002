"""Shared logic of `kube-ha rotate-cas` and `kube-ha rotate-keys`.

A rotation has three steps: trust the new keys, sign with them, and remove the old keys. Each run of a command performs
one step, and only if the previous step is complete.
"""

import json
import time
from abc import ABC, abstractmethod
from functools import partial
from typing import ClassVar, Final

from kube_ha.cli.base import configuration
from kube_ha.cli.base.component_engine import ComponentEngine
from kube_ha.cli.base.confirmation import confirm
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.base.object_store import open_storage
from kube_ha.cli.keys import pod_trust
from kube_ha.cli.keys.key_generations import deployed_declaration, write_generations
from kube_ha.cli.stack.up import up
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.keys import client_checks
from kube_ha.operations.keys.generations import (
    CERTIFICATE_AUTHORITIES,
    KeySet,
    describe_generations,
    pending_machines,
    read_machine_records,
    require_arrival,
)
from kube_ha.operations.keys.rotation import NOW_VARIABLE
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.toolchain.progress import console, print_info

ROLLOUT_SECONDS: Final = 3600.0
"""Maximum wait for one step of a CA or key rotation to replace all machines.

In a cloud, replacing one machine takes one to five minutes.
"""
POLL_SECONDS: Final = 5.0


class Rotation(ABC):
    """Base class for a rotation of CAs or keys.

    A rotation has three steps: trust the new keys, sign with them, and remove the old keys. A subclass provides the
    text that describes each step, the checks before a step, and the work after it.
    """

    key_set: ClassVar[KeySet]
    trust: ClassVar[str]
    sign: ClassVar[str]
    retire: ClassVar[str]
    now_hint: ClassVar[str]
    """End of a refusal: when to pass `--now`, and what then breaks."""

    def __init__(self, *, at_once: bool = False) -> None:
        self.at_once = at_once
        """Whether the user passed `--now`. The rotation then continues even if clients still need the old keys."""

    @abstractmethod
    def finish_step(self, engine: Engine, storage: ClusterStorage, current: AuthoritySettings) -> None:
        """Do the remaining work of a rotation step, after the step has replaced all machines.

        Implementations must be safe to repeat, and raise `RefusedError` on failure.
        """

    @abstractmethod
    def check_next_step(self, engine: Engine, current: AuthoritySettings) -> None:
        """Print what the user must do before the next rotation step. Raise `RefusedError` if the step is unsafe."""

    def refuse_unless_forced(self, reason: str) -> None:
        if not self.at_once:
            raise RefusedError(f"{reason}. {self.now_hint}")
        print_info(f"continuing because of --now: {reason}")

    def explain(self, current: AuthoritySettings) -> str:
        """Describe what the next rotation step does, and what the user must do before it."""
        text = self.retire if len(current.trusted) == 2 else self.trust
        if current.signing != current.next_step.signing:
            text = self.sign
        return text.format(signing=current.signing, oldest=current.trusted[0], newest=current.next_step.trusted[-1])


class CaRotation(Rotation):
    key_set = CERTIFICATE_AUTHORITIES
    trust = (
        "every machine starts to trust new CAs (generation {newest}) in addition to the current CAs.\nThe"
        " current CAs (generation {signing}) still sign certificates."
    )
    sign = (
        "the new CAs (generation {newest}) start to sign certificates. The old CAs are still"
        " trusted.\nBefore you confirm, give all users the current kubeconfig (`kube-ha kubeconfig`). Older"
        " kubeconfigs do not trust the new CAs."
    )
    retire = (
        "the old CAs (generation {oldest}) are no longer trusted, and their keys are deleted. Certificates"
        " that they signed stop working.\nBefore you confirm, give all users the current kubeconfig"
        " (`kube-ha kubeconfig`)."
    )
    now_hint = "If a CA has leaked, add --now to continue anyway"

    def finish_step(self, engine: Engine, storage: ClusterStorage, current: AuthoritySettings) -> None:
        pod_trust.wait_for_ca_bundle(engine)

    def check_next_step(self, engine: Engine, current: AuthoritySettings) -> None:
        """Check that every worker has joined after the previous step. Older workers would lose their API access."""
        if len(current.trusted) > 1:
            cloud = Cloud((deployed_declaration(engine) or {}).get("cloud", Cloud.LOCAL))
            for risk in client_checks.worker_risks(partial(pod_trust.workers_with_old_bundle, engine), cloud, current):
                self.refuse_unless_forced(risk)


def rotate(engine: Engine, rotation: Rotation, *, yes: bool) -> int:
    """Perform the next step of a CA or key rotation, and wait until the step has reached every machine.

    A component's arguments are in the user's code, so for a component, only check the step and print the new argument.

    Raises:
        RefusedError: The previous step is incomplete, or the user did not confirm.
        EngineError: A machine replacement timed out.
    """
    storage, key_set = open_storage(engine), rotation.key_set
    declaration = deployed_declaration(engine)
    if declaration is None:
        raise RefusedError(
            f"stack {engine.stack} has no keys or CAs to rotate. Rotation works only on a deployed stack with a"
            " self-managed control plane"
        )
    current, desired = key_set.from_record(declaration), key_set.from_settings(configuration.load_settings(engine))
    if current != desired and isinstance(engine, ComponentEngine):
        raise RefusedError(f"the last rotation step did not finish. Run `pulumi up --stack {engine.stack}` again")
    if current != desired:
        raise RefusedError(
            "cannot rotate, because the stack file has a change that is not deployed yet. The file asks for"
            f" {describe_generations(desired)}. The deployed stack is {describe_generations(current)}. Run"
            f" `kube-ha up --stack {engine.stack}` first"
        )
    require_arrival(pending_machines(declaration, read_machine_records(storage), key_set, current), current)
    # The previous run may have been interrupted after the last replacement, before its follow-up work.
    rotation.finish_step(engine, storage, current)
    following = current.next_step
    print_info(f"Next step: {rotation.explain(current)}")
    rotation.check_next_step(engine, current)
    if isinstance(engine, ComponentEngine):
        variable = f"{NOW_VARIABLE}=yes " if rotation.at_once else ""
        print_info(
            f"To take this step, set {key_set.name}={json.dumps(following.model_dump())} on the component"
            f" {engine.cluster} in your program, and run `{variable}pulumi up --stack {engine.stack}`."
        )
        return 0
    if not yes:
        confirm(engine.stack, "perform this step")
    if rotation.at_once:
        engine.env[NOW_VARIABLE] = "yes"
    write_generations(engine, key_set, following)
    if (status := up(engine)) != 0:
        return status
    wait_for_rollout(engine, storage, key_set, following)
    rotation.finish_step(engine, storage, following)
    console.print(
        f"this rotation step is complete on all machines ({describe_generations(following)}). Commit the"
        f" changed file stacks/Pulumi.{engine.stack}.yaml"
    )
    return 0


def wait_for_rollout(engine: Engine, storage: ClusterStorage, key_set: KeySet, desired: AuthoritySettings) -> None:
    """Wait until every machine uses the `desired` CA or key versions.

    This wait is needed for a stack with `waitForMachines: false`.

    Raises:
        EngineError: The wait timed out, for example because an unhealthy machine blocks further replacements.
    """
    declaration, deadline, last_printed = deployed_declaration(engine), time.monotonic() + ROLLOUT_SECONDS, ""
    while declaration and (
        pending := ", ".join(pending_machines(declaration, read_machine_records(storage), key_set, desired))
    ):
        if time.monotonic() > deadline:
            raise EngineError(
                f"these machines were still not replaced after {ROLLOUT_SECONDS / 60:.0f} minutes: {pending}."
                " Replacements pause while any machine is unhealthy. Check `kube-ha status --stack"
                f" {engine.stack}`"
            )
        if pending != last_printed:
            console.print(f"  waiting for {pending}", highlight=False)
            last_printed = pending
        time.sleep(POLL_SECONDS)
