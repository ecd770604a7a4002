"""Tests of mock providers that validate against an API specification and have no emulator."""

from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import grpc
import pytest

from kube_ha.offline.plugins.messages import to_struct
from tests.emulation.providers.ledger import FOLDER_VARIABLE, Ledger, LedgerError
from tests.emulation.providers.published import Kind, Package, Problem, SpecMockProvider

NETWORK = "moon:net:Network"


class RefusedError(Exception):
    """Error that the fake gRPC context raises on abort."""


class Context:
    """Fake gRPC context with only the methods that the servicer uses."""

    trailers: Any = ()

    def set_trailing_metadata(self, trailers: Any) -> None:
        self.trailers = trailers

    def abort(self, code: grpc.StatusCode, details: str) -> None:
        raise RefusedError(f"{code.name}: {details}")


def colour(inputs: Any) -> Iterator[Problem]:
    if inputs.get("colour") == "blue":
        yield Problem("colour", "got 'blue'; accepted: red")


KIND = Kind(
    checked_against="nothing",
    check=colour,
    identify=lambda inputs, config: f"moon/{config['base']}/{inputs['name']}",
    outputs=lambda identity, inputs, config: {"selfLink": identity},
    fixed=frozenset({"name"}),
    guarded=lambda state: "locked; set locked to false first" if state.get("locked") else "",
)
PACKAGE = Package(
    name="moon",
    version="1",
    kinds={NETWORK: KIND},
    lookups={"moon:net:phase": lambda arguments, config: {"phase": "full"}},
    auto_name=lambda name: f"{name}-1",
    refers_to=lambda text: text if text.startswith("moon/") else None,
)


@pytest.fixture
def ask(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Any]:
    """Return a function that calls a servicer method as the engine does."""
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    provider: Any = SpecMockProvider(PACKAGE)
    provider.Configure(SimpleNamespace(variables={"moon:config:base": "sea"}), Context())
    defaults = {"type": NETWORK, "urn": "urn:pulumi:s::p::t::net", "preview": False, "ignoreChanges": []}

    def call(method: str, **fields: Any) -> Any:
        messages = {name: to_struct(value) if isinstance(value, dict) else value for name, value in fields.items()}
        return getattr(provider, method)(SimpleNamespace(**{**defaults, "olds": to_struct({}), **messages}), Context())

    return call


def make(ask: Callable[..., Any], **inputs: Any) -> Any:
    return ask("Create", properties=inputs)


def test_check_failure_names_the_invalid_property(ask: Callable[..., Any]) -> None:
    (failure,) = ask("Check", news={"colour": "blue"}).failures
    assert (failure.property, failure.reason) == ("colour", "got 'blue'; accepted: red")


def test_generated_name_is_stable_and_an_explicit_name_wins(ask: Callable[..., Any]) -> None:
    assert ask("Check", news={}).inputs["name"] == "net-1"
    assert ask("Check", news={}, olds={"name": "net-0"}).inputs["name"] == "net-0"
    assert ask("Check", news={"name": "mine"}).inputs["name"] == "mine"


def test_a_type_that_cannot_be_checked_is_refused(ask: Callable[..., Any]) -> None:
    with pytest.raises(
        RefusedError, match=f"moon:net:Disk: cannot be validated by the mock provider. Supported types: {NETWORK}"
    ):
        ask("Check", type="moon:net:Disk", news={})


def test_resource_is_visible_to_other_processes_until_deleted(ask: Callable[..., Any], tmp_path: Path) -> None:
    created = make(ask, name="a")
    assert (created.id, created.properties["selfLink"]) == ("moon/sea/a", "moon/sea/a")
    assert [entry.identity for entry in Ledger(tmp_path).entries(NETWORK)] == ["moon/sea/a"]
    assert ask("Read", id=created.id, properties={}, inputs={}).id == created.id
    ask("Delete", id=created.id, properties={})
    assert ask("Read", id=created.id, properties={}, inputs={}).id == ""


def test_preview_creates_nothing(ask: Callable[..., Any], tmp_path: Path) -> None:
    assert ask("Create", properties={"name": "a"}, preview=True).id == ""
    assert list(Ledger(tmp_path).entries()) == []


def test_duplicate_name_is_rejected(ask: Callable[..., Any]) -> None:
    make(ask, name="a")
    with pytest.raises(RefusedError, match="moon/sea/a exists already"):
        make(ask, name="a")


def test_reference_to_a_missing_resource_is_rejected(ask: Callable[..., Any]) -> None:
    make(ask, name="a")
    make(ask, name="b", peers=[{"to": "moon/sea/a"}])
    with pytest.raises(RefusedError, match="refers to moon/sea/c, which does not exist"):
        make(ask, name="d", peers=[{"to": "moon/sea/c"}])


def test_immutable_property_is_replaced_and_others_are_updated(ask: Callable[..., Any]) -> None:
    difference = ask("Diff", old_inputs={"name": "a", "size": 1}, news={"name": "b", "size": 2})
    assert (list(difference.replaces), list(difference.diffs)) == (["name"], ["name", "size"])


def test_update_is_stored_with_its_outputs(ask: Callable[..., Any], tmp_path: Path) -> None:
    identity = make(ask, name="a", size=1).id
    ask("Update", id=identity, news={"name": "a", "size": 2})
    entry = Ledger(tmp_path).find(identity, NETWORK)
    assert entry is not None
    assert entry.state == {"name": "a", "size": 2, "selfLink": identity}


def test_deletion_protection_blocks_delete(ask: Callable[..., Any]) -> None:
    identity = make(ask, name="a", locked=True).id
    with pytest.raises(RefusedError, match="locked; set locked to false first"):
        ask("Delete", id=identity, properties={"locked": True})


def test_known_invoke_is_answered_and_unknown_invoke_is_rejected(ask: Callable[..., Any]) -> None:
    assert getattr(ask("Invoke", tok="moon:net:phase", args={}), "return")["phase"] == "full"
    with pytest.raises(
        RefusedError, match=r"moon:net:tide: not supported by the mock provider\. Supported functions: moon:net:phase"
    ):
        ask("Invoke", tok="moon:net:tide", args={})


def test_ledger_requires_its_directory_variable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(FOLDER_VARIABLE, raising=False)
    with pytest.raises(LedgerError, match="is a mock provider"):
        Ledger.from_environment()
