"""Two clones of a repository have stacks of the same names; none touches the other's."""

from pathlib import Path

import pytest

from kube_ha.local.provider import ownership, state
from kube_ha.local.provider.checks import first_conflict
from kube_ha.local.provider.specs import Kind, Volume, parse
from kube_ha.local.provider.state import Owner, Resource, State


def volume(backend: str | None, stack: str = "local") -> Resource:
    spec = parse(Kind.VOLUME, {"name": "v", "network": "local", "zone": "zone-a", "sizeMb": 8})
    assert isinstance(spec, Volume)
    urn = f"urn:pulumi:{stack}::kube-ha::local:index:Volume::v"
    return Resource(id="v", kind=Kind.VOLUME, owner=Owner.of(urn), spec=spec, backend=backend)


def clone(folder: Path) -> str:
    (folder / ".state").mkdir(parents=True, exist_ok=True)
    return f"file://{folder}/.state"


def has(root: Path, *resources: Resource) -> None:
    state.save(State(resources={one.id: one for one in resources}), root / "state.json")


def test_a_stack_that_another_clone_made_is_named_and_left_alone(tmp_path: Path) -> None:
    first, second = clone(tmp_path / "first clone"), clone(tmp_path / "second")
    has(tmp_path, volume(first))
    ownership.check_ownership(tmp_path, "local", first)
    ownership.check_ownership(tmp_path, "other", second)
    with pytest.raises(ownership.OwnershipError, match=f"is that of {tmp_path}/first clone, and not touched from here"):
        ownership.check_ownership(tmp_path, "local", second)


def test_a_clone_that_is_gone_owns_nothing(tmp_path: Path) -> None:
    has(tmp_path, volume(f"file://{tmp_path}/gone/.state"))
    ownership.check_ownership(tmp_path, "local", clone(tmp_path / "mine"))


def test_what_does_not_say_whose_it_is_belongs_to_who_has_it_in_their_state(tmp_path: Path) -> None:
    has(tmp_path, volume(None))
    mine = clone(tmp_path / "mine")
    ownership.check_ownership(tmp_path, "local", mine, known=True)
    with pytest.raises(ownership.OwnershipError, match="in no state of this clone, so another made it"):
        ownership.check_ownership(tmp_path, "local", mine, known=False)


def test_records_of_an_older_version_open_unchanged(tmp_path: Path) -> None:
    has(tmp_path, volume(None))
    text = (tmp_path / "state.json").read_text()
    (tmp_path / "state.json").write_text(text.replace('"backend":null,', "").replace('"backend": null,', ""))
    assert state.load(tmp_path / "state.json").resources["v"].backend is None


def test_the_refusal_of_a_name_that_another_clone_has_advises_no_purge() -> None:
    mine, theirs = volume("file:///mine/.state"), volume("file:///theirs/.state").model_copy(update={"id": "other"})
    said = first_conflict(mine, [theirs])
    assert said is not None
    assert "of file:///theirs/.state. Two clones cannot have the same stack on one machine" in said
    assert "purge" not in said
    assert "purge --stack local" in str(first_conflict(mine, [theirs.model_copy(update={"backend": mine.backend})]))
