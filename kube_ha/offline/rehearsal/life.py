"""The life of a stack that a rehearsal plays, and what must hold at each step."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.cli import provider_guards
from kube_ha.offline.rehearsal.engine import Engine, Outcome
from kube_ha.offline.rehearsal.scene import RehearsalError, Scene

AT_ONCE: Final = ("--skip-preview",)


@dataclass(frozen=True)
class Step:
    """One command, and what it has to be."""

    title: str
    outcome: Outcome
    says: str
    """The observations, in words."""


class Life:
    """Plays the steps in order and stops at the first that does not end as it must."""

    def __init__(self, engine: Engine, scene: Scene) -> None:
        self.engine, self.scene = engine, scene
        self.made: list[dict[str, Any]] = []
        self.judged: tuple[str, ...] = ("--policy-pack", str(engine.project.program / "policy"))

    def steps(self) -> Iterator[Step]:
        """Each step when it is done."""
        yield self.create("create")
        yield from self.between("create")
        yield self.nothing_to_do("up again", self.must(self.engine.operate("up", *AT_ONCE)))
        yield self.change()
        yield from self.between("change")
        yield self.refresh()
        yield self.destroy_is_refused()
        yield self.destroy()
        yield from self.between("destroy")

    def between(self, title: str) -> Iterator[Step]:
        """The checks of running machines after a step; none if machines do not boot."""
        yield from ()

    def must(self, outcome: Outcome) -> Outcome:
        if not outcome.ok:
            raise RehearsalError(f"{outcome.command} failed:\n{outcome.output[-6000:]}")
        return outcome

    def create(self, title: str) -> Step:
        """From nothing, or from what a destroy left of the stack before."""
        up = self.must(self.engine.operate("up", *AT_ONCE, *self.judged))
        self.made = list(self.engine.resources())
        # Those that were changed meanwhile, too.
        self.scene.settings = self.engine.project.settings
        return Step(title, up, f"{up.counts['create']} resources; {'; '.join(self.scene.inspect())}")

    def nothing_to_do(self, title: str, outcome: Outcome) -> Step:
        if outcome.counts:
            done = "\n".join(f"{op.kind} {op.type} {op.name}: {', '.join(op.changed)}" for op in outcome.operations)
            raise RehearsalError(f"{outcome.command} found something to do in what it had just done:\n{done}")
        return Step(title, outcome, "no changes")

    def change(self) -> Step:
        """A change of settings leaves everything that runs as it is."""
        before = self.scene.running()
        self.engine.project.configure(self.scene.changes)
        outcome = self.must(self.engine.operate("up", *AT_ONCE, *self.judged))
        replaced = [op for op in outcome.operations if "replace" in op.kind or op.kind == "delete"]
        lost = [op for op in replaced if op.type.endswith(self.scene.kept)]
        if lost:
            raise RehearsalError(f"a change of settings would replace {', '.join(op.name for op in lost)}")
        self.still_there(before)
        wanted = " and ".join(f"{name}: {value}" for name, value in self.scene.changes.items())
        return Step("change", outcome, f"{wanted}: {words(outcome)}; {self.scene.unharmed(before, outcome.operations)}")

    def still_there(self, before: set[str]) -> None:
        """Machines that boot nothing are replaced by nobody but the engine, and it must not."""
        if gone := before - self.scene.running():
            raise RehearsalError(f"a change of settings ended machines by itself: {', '.join(sorted(gone))}")

    def refresh(self) -> Step:
        """A refresh finds what somebody took away."""
        taken = self.scene.take_away()
        outcome = self.must(self.engine.operate("refresh", *AT_ONCE))
        if outcome.counts["delete"] != 1:
            gone = ", ".join(op.name for op in outcome.operations if op.kind == "delete") or "nothing"
            raise RehearsalError(f"refresh did not miss {taken} alone, which was taken away, but {gone}")
        return Step("refresh", outcome, f"{taken} was taken away behind the engine's back, and missed")

    def destroy_is_refused(self) -> Step:
        """A protected resource makes a destroy refuse in its preview, before it removes anything."""
        before = len(self.engine.resources())
        outcome = self.engine.operate("destroy")
        after = len(self.engine.resources())
        if outcome.ok or "protected" not in outcome.output or after != before:
            raise RehearsalError(f"destroy did not refuse first: {before} resources before, {after} after")
        return Step("destroy, protected", outcome, "refused before anything was removed, and names what is protected")

    def destroy(self) -> Step:
        """Unprotected on purpose, everything goes but what outlives the stack."""
        self.engine.read("state", "unprotect", "--all", "--yes")
        provider_guards.lift(self.engine, self.engine.resources())
        outcome = self.must(self.engine.operate("destroy", *AT_ONCE, *self.scene.unlock()))
        left = self.engine.resources()
        if left:
            raise RehearsalError(f"destroy left {len(left)} resources in the state")
        kept = self.scene.left()
        return Step("destroy", outcome, f"{words(outcome)}; {kept}" if kept else words(outcome))


def words(outcome: Outcome) -> str:
    """`12 update, 1 create`, or that nothing was done."""
    return ", ".join(f"{count} {kind}" for kind, count in outcome.counts.most_common()) or "no changes"
