"""A restored snapshot is judged against what is live."""

import json
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest

from kube_ha.node.agent.backup.comparison import compare, list_items
from kube_ha.node.agent.backup.restore_drill import read

REVISION = 100


def an_object(name: str, *, kind: str = "ConfigMap", uid: str = "u", version: int = 5, **more: Any) -> dict[str, Any]:
    metadata = {"name": name, "namespace": "default", "uid": uid, "resourceVersion": str(version)}
    return {"kind": kind, "metadata": metadata, **more}


def identity(uid: str = "id") -> dict[str, Any]:
    return {"kind": "Namespace", "metadata": {"name": "kube-system", "uid": uid, "resourceVersion": "1"}}


def test_what_did_not_change_is_equal() -> None:
    held = [identity(), an_object("a", data={"k": "v"})]
    found = compare(held, held, REVISION)
    assert (found.equal, found.later, found.passed) == (2, 0, True)


@pytest.mark.parametrize(
    "live",
    [
        [],
        [an_object("a", uid="another", data={"k": "w"})],
        [an_object("a", version=6, data={"k": "w"})],
    ],
    ids=["deleted", "made anew", "changed"],
)
def test_what_happened_since_is_no_damage(live: list[dict[str, Any]]) -> None:
    found = compare([identity(), an_object("a", data={"k": "v"})], [identity(), *live], REVISION)
    assert (found.later, found.passed) == (1, True)


def test_the_same_version_with_another_content_is_damage() -> None:
    found = compare([identity(), an_object("a", data={"k": "v"})], [identity(), an_object("a", data={})], REVISION)
    assert not found.passed
    assert "ConfigMap default a" in found.message


def test_what_the_throwaway_wrote_itself_says_nothing() -> None:
    own = an_object("a", version=REVISION + 1, data={"k": "throwaway"})
    live = an_object("a", version=REVISION + 1, data={"k": "live"})
    assert compare([identity(), own], [identity(), live], REVISION).passed


def test_a_snapshot_of_another_cluster_is_found() -> None:
    found = compare([identity("other")], [identity()], REVISION)
    assert not found.passed
    assert "another cluster" in found.message


def test_nothing_equal_is_no_proof() -> None:
    restored = {**identity(), "metadata": {**identity()["metadata"], "resourceVersion": "2"}}
    assert not compare([restored], [identity()], REVISION).passed


def test_items_of_a_list_know_their_kind() -> None:
    assert list_items({"kind": "SecretList", "items": [{"metadata": {}}]}) == [{"metadata": {}, "kind": "Secret"}]
    assert list_items({"kind": "SecretList", "items": None}) == []


def test_any_number_of_namespaces_may_come_before_the_one_that_names_the_cluster() -> None:
    namespaces = [*(an_object(f"a-{number:03}", kind="Namespace") for number in range(520)), identity()]

    def api_server(verb: str, raw: str) -> str:
        """Lists as it does: by name, and no more than it is asked for."""
        path = urlsplit(raw.removeprefix("--raw="))
        query = {key: value for key, (value,) in parse_qs(path.query).items()}
        found = namespaces if path.path.endswith("/namespaces") else []
        if "fieldSelector" in query:
            found = [one for one in found if f"metadata.name={one['metadata']['name']}" == query["fieldSelector"]]
        return json.dumps({"kind": "NamespaceList", "items": found[: int(query.get("limit", 10**6))]})

    held = read(api_server)  # type: ignore[arg-type]
    found = compare(held, held, REVISION)
    assert (found.passed, found.equal) == (True, 501)
