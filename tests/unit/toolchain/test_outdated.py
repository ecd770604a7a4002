"""What is newer than a pinned version, as its registry lists it."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from kube_ha.toolchain import outdated
from kube_ha.toolchain.outdated import Upgrade, find_upgrade
from kube_ha.toolchain.versions import KUBERNETES, TOOLS, tool


@pytest.mark.parametrize(
    ("pinned", "released", "found"),
    [
        ("1.37.2", ["v1.36.9", "v1.37.2"], None),
        ("1.37.2", ["v1.37.2", "v1.37.10", "v1.37.9"], Upgrade("t", "1.37.2", "1.37.10", "1.37.10")),
        ("1.37.2", ["v1.37.3", "v1.38.0", "v1.39.0-rc.1"], Upgrade("t", "1.37.2", "1.37.3", "1.38.0")),
        ("1.37.2", ["v1.38.0"], Upgrade("t", "1.37.2", "", "1.38.0")),
        ("1.37.2", [], None),
        ("any", ["v1.0.0"], None),
    ],
)
def test_the_newest_fix_is_of_the_pinned_minor_version_and_previews_are_none(
    pinned: str, released: Sequence[str], found: Upgrade | None
) -> None:
    assert find_upgrade("t", pinned, released) == found


def test_every_tool_that_go_builds_is_asked_for_by_its_own_module() -> None:
    modules = {each.name: outdated.go_module(each) for each in TOOLS}
    assert modules["kubelet"] == "k8s.io/kubernetes"
    assert modules["etcd"] == "go.etcd.io/etcd/server/v3"
    assert modules["pulumi"] == "github.com/pulumi/pulumi/pkg/v3"
    assert modules["go"] == "go"
    assert modules["nftables"] is None


def test_what_the_module_proxy_says_is_told_for_each_tool(monkeypatch: pytest.MonkeyPatch) -> None:
    def proxy(command: Sequence[Any], *, cwd: Path) -> str:
        asked = [one.removesuffix("@latest") for one in command if str(one).endswith("@latest")]
        listed = {"k8s.io/kubernetes": [f"v{KUBERNETES}", "v1.99.0"]}
        return "\n".join(
            json.dumps({"Path": one, "Versions": listed.get(one)} if one in listed else {"Path": one}) for one in asked
        )

    monkeypatch.setattr(outdated, "run", proxy)
    found = [one for one in outdated.outdated_tools(Path("go")) if one]
    assert {one.name for one in found} == {
        each.name for each in TOOLS if outdated.go_module(each) == "k8s.io/kubernetes"
    }
    assert {one.newest for one in found} == {"1.99.0"}
    assert tool("kubelet").name in {one.name for one in found}
