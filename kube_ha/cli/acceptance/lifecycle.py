"""The Pulumi operations of an acceptance test, and the places between them at which the cluster is checked."""

import json
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.cli.acceptance.engine import RecordingEngine
from kube_ha.cli.acceptance.steps import CheckError, Outcome, Step, TypeCoverage
from kube_ha.operations.base.stack_state import Resource

SKIP_PREVIEW: Final = ("--skip-preview",)
OUTPUT_CHARACTERS: Final = 6000
UNCHECKED: Final = "cannot be checked yet"
"""Words in the policy pack's message about a rule that needs a value which the preview does not know."""

POLICY_CONFIG: Final = {"snapshots-are-kept": {"days": 1}}
"""The only exception from the policy pack. A test stack keeps snapshots for one day, because they may be locked."""


class Checks:
    """The checks of a platform's running cluster. This base class checks nothing."""

    changes: Mapping[str, Any] = {}
    """Settings that the change step applies."""
    kept: tuple[str, ...] = ()
    """Suffixes of the resource types that the change step must not replace."""
    not_tested: Sequence[str] = ()

    def after_create(self) -> Iterator[Step]:
        yield from ()

    def around_change(self, change: Callable[[], Step]) -> Iterator[Step]:
        """Call `change`, which applies `changes`, and check its effect on the cluster."""
        yield change()

    def diagnose(self) -> str:
        """Return the logs that explain a failure. They are lost when the stack is deleted."""
        return ""

    def close(self) -> None:
        """Revert all faults, and close the connections to the cluster."""

    def after_destroy(self) -> Iterator[Step]:
        yield from ()


class Lifecycle:
    """The steps from a stack's creation until just before its deletion. They stop at the first failure."""

    place = "in a cloud account"

    def __init__(self, engine: RecordingEngine, checks: Checks) -> None:
        self.engine, self.checks = engine, checks
        self.created_resources: list[Resource] = []
        self.policy_options: tuple[str, ...] = ("--policy-pack", "policy")

    def steps(self) -> Iterator[Step]:
        yield self.preview()
        yield self.create("create")
        yield from self.checks.after_create()
        yield self.up_again("up again")
        yield from self.checks.around_change(self.change)
        yield self.refresh()
        yield self.up_again("up after refresh")
        yield self.destroy_is_refused()

    def coverage(self) -> TypeCoverage:
        return {}

    def require_success(self, outcome: Outcome) -> Outcome:
        if not outcome.ok:
            raise CheckError(f"{outcome.command} failed:\n{outcome.output[-OUTPUT_CHARACTERS:]}")
        return outcome

    def with_policies(self, command: str, *arguments: str) -> Outcome:
        with tempfile.NamedTemporaryFile("w", suffix=".json") as config:
            json.dump(POLICY_CONFIG, config)
            config.flush()
            options = (*self.policy_options, "--policy-pack-config", config.name) if self.policy_options else ()
            return self.require_success(self.engine.operate(command, *arguments, *options))

    def preview(self) -> Step:
        """Check that the strict policy pack can judge the new stack, although many values are still unknown."""
        outcome = self.with_policies("preview")
        if unchecked := [line.strip() for line in outcome.output.splitlines() if UNCHECKED in line]:
            raise CheckError("\n".join(["the policy pack could not check the new stack:", *unchecked]))
        return Step("preview", outcome, "the strict policy pack accepts the new stack")

    def create(self, title: str) -> Step:
        outcome = self.with_policies("up", *SKIP_PREVIEW)
        self.created_resources = list(self.engine.resources())
        return Step(title, outcome, f"{outcome.counts['create']} resources")

    def up_again(self, title: str) -> Step:
        outcome = self.require_success(self.engine.operate("up", *SKIP_PREVIEW))
        if outcome.counts:
            changed = (op for op in outcome.operations if op.kind != "same")
            changes = "\n".join(f"{op.kind} {op.type} {op.name}: {', '.join(op.changed)}" for op in changed)
            raise CheckError(f"{outcome.command} made changes although nothing had changed:\n{changes}")
        return Step(title, outcome, "no changes")

    def change(self) -> Step:
        """Change settings, and check that no running resource is replaced."""
        self.engine.configure(self.checks.changes)
        # A preview can plan replacements that the update would not make, because it knows fewer values.
        self.require_kept(self.with_policies("preview"))
        outcome = self.require_kept(self.with_policies("up", *SKIP_PREVIEW))
        return Step("change", outcome, f"{', '.join(self.checks.changes)}: {outcome.describe()}")

    def require_kept(self, outcome: Outcome) -> Outcome:
        replaced = [op for op in outcome.operations if "replace" in op.kind or op.kind == "delete"]
        if lost := {op.name for op in replaced if op.type.endswith(self.checks.kept)}:
            raise CheckError(f"{outcome.command}: a settings change would replace {', '.join(sorted(lost))}")
        return outcome

    def refresh(self) -> Step:
        outcome = self.require_success(self.engine.operate("refresh", *SKIP_PREVIEW))
        if missing := [op.name for op in outcome.of("delete")]:
            raise CheckError(f"refresh did not find these resources: {', '.join(missing)}")
        return Step("refresh", outcome, "every resource exists")

    def destroy_is_refused(self) -> Step:
        """Check that a protected resource makes destroy fail in its preview, before anything is deleted."""
        before = len(self.engine.resources())
        outcome = self.engine.operate("destroy")
        after = len(self.engine.resources())
        if outcome.ok or "protected" not in outcome.output or after != before:
            raise CheckError(
                f"destroy did not stop at the protected resources: {before} resources before, {after} after"
            )
        return Step(
            "destroy, protected", outcome, "refused before anything was deleted, and named the protected resources"
        )
