"""The lifecycle steps of an emulated run, and the checks at each step."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.cli import plan, provider_guards
from kube_ha.components.registry import Management
from tests.emulation.runs import second_year
from tests.emulation.runs.engine import Engine, Outcome
from tests.emulation.runs.scene import EmulationError, Scene

SKIP_PREVIEW: Final = ("--skip-preview",)


@dataclass(frozen=True)
class Step:
    title: str
    outcome: Outcome
    summary: str


class Lifecycle:
    """A stack's lifecycle steps, which run in order until the first failure."""

    def __init__(self, engine: Engine, scene: Scene) -> None:
        self.engine, self.scene = engine, scene
        self.created_resources: list[dict[str, Any]] = []
        self.policy_options: tuple[str, ...] = ("--policy-pack", str(engine.project.program / "policy"))

    def steps(self) -> Iterator[Step]:
        yield self.create("create")
        yield from self.checks_after("create")
        yield self.require_no_changes("up again", self.require_success(self.engine.operate("up", *SKIP_PREVIEW)))
        yield self.change()
        yield from self.checks_after("change")
        if self.scene.settings.control_plane is Management.MANAGED:
            yield from self.second_year()
        yield self.refresh()
        yield self.destroy_is_refused()
        yield self.destroy()
        yield from self.checks_after("destroy")

    def checks_after(self, title: str) -> Iterator[Step]:
        """Yield the machine checks that follow a step. There are none unless the machines boot."""
        yield from ()

    def require_success(self, outcome: Outcome) -> Outcome:
        if not outcome.ok:
            raise EmulationError(f"{outcome.command} failed:\n{outcome.output[-6000:]}")
        return outcome

    def create(self, title: str) -> Step:
        """Create the stack, either from nothing or on top of the resources that a destroy retained."""
        up = self.require_success(self.engine.operate("up", *SKIP_PREVIEW, *self.policy_options))
        self.created_resources = list(self.engine.resources())
        # Reload the settings, which may have changed since the scene was created.
        self.scene.settings = self.engine.project.settings
        return Step(title, up, f"{up.counts['create']} resources; {'; '.join(self.scene.inspect())}")

    def require_no_changes(self, title: str, outcome: Outcome) -> Step:
        if outcome.counts:
            changes = "\n".join(f"{op.kind} {op.type} {op.name}: {', '.join(op.changed)}" for op in outcome.operations)
            raise EmulationError(f"{outcome.command} made changes although nothing had changed:\n{changes}")
        return Step(title, outcome, "no changes")

    def change(self) -> Step:
        """Change settings and check that no running resource is replaced."""
        before = self.scene.running()
        self.engine.project.configure(self.scene.changes)
        outcome = self.require_success(self.engine.operate("up", *SKIP_PREVIEW, *self.policy_options))
        replaced = [op for op in outcome.operations if "replace" in op.kind or op.kind == "delete"]
        lost = [op for op in replaced if op.type.endswith(self.scene.kept)]
        if lost:
            raise EmulationError(f"a settings change would replace {', '.join(op.name for op in lost)}")
        self.require_still_running(before)
        description = " and ".join(f"{name}: {value}" for name, value in self.scene.changes.items())
        return Step(
            "change",
            outcome,
            f"{description}: {format_counts(outcome)}; {self.scene.describe_change(before, outcome.operations)}",
        )

    def second_year(self) -> Iterator[Step]:
        """Upgrade a managed cluster, change its node type and remove an administrator."""
        settings = self.engine.project.settings
        self.engine.project.configure(second_year.changes(settings))
        outcome = self.require_success(self.engine.operate("up", *SKIP_PREVIEW, *self.policy_options))
        if problems := list(second_year.problems(settings.cloud, outcome.operations, self.engine.resources())):
            raise EmulationError("\n".join(problems))
        changes = plan.read_changes((self.engine.project.folder / "events.json").read_text().splitlines())
        confirmed = sorted(change.name for change in changes if change.is_destructive)
        if confirmed != sorted(
            op.name for op in outcome.of("create-replacement") if op.type.endswith(second_year.POOLS)
        ):
            raise EmulationError(
                f"`kube-ha up` should ask about exactly the replaced pools, but asks about {confirmed}"
            )
        summary = f"an upgrade, another node type and one administrator less: {format_counts(outcome)}"
        yield Step("second year", outcome, summary)
        yield self.require_no_changes("up once more", self.require_success(self.engine.operate("up", *SKIP_PREVIEW)))

    def require_still_running(self, before: set[str]) -> None:
        """Fail if a machine is gone. Without booted machines only Pulumi can replace one, and it must not."""
        if gone := before - self.scene.running():
            raise EmulationError(f"a settings change terminated machines: {', '.join(sorted(gone))}")

    def refresh(self) -> Step:
        """Check that a refresh detects a resource that was deleted outside Pulumi."""
        deleted = self.scene.delete_out_of_band()
        outcome = self.require_success(self.engine.operate("refresh", *SKIP_PREVIEW))
        if outcome.counts["delete"] != 1:
            gone = ", ".join(op.name for op in outcome.operations if op.kind == "delete") or "nothing"
            raise EmulationError(f"refresh should have found only {deleted} deleted, but found {gone}")
        return Step("refresh", outcome, f"{deleted} was deleted outside Pulumi, and refresh detected it")

    def destroy_is_refused(self) -> Step:
        """Check that a protected resource makes destroy fail in its preview, before anything is deleted."""
        before = len(self.engine.resources())
        outcome = self.engine.operate("destroy")
        after = len(self.engine.resources())
        if outcome.ok or "protected" not in outcome.output or after != before:
            raise EmulationError(
                f"destroy did not stop at the protected resources: {before} resources before, {after} after"
            )
        return Step(
            "destroy, protected", outcome, "refused before anything was deleted, and named the protected resources"
        )

    def destroy(self) -> Step:
        """Remove the protection and destroy the stack. Only retained resources may remain."""
        self.engine.read("state", "unprotect", "--all", "--yes")
        provider_guards.disable(self.engine, self.engine.resources())
        outcome = self.require_success(self.engine.operate("destroy", *SKIP_PREVIEW, *self.scene.unlock()))
        remaining = self.engine.resources()
        if remaining:
            raise EmulationError(f"destroy left {len(remaining)} resources in the state")
        retained = self.scene.describe_retained()
        return Step("destroy", outcome, f"{format_counts(outcome)}; {retained}" if retained else format_counts(outcome))


def format_counts(outcome: Outcome) -> str:
    return ", ".join(f"{count} {kind}" for kind, count in outcome.counts.most_common()) or "no changes"
