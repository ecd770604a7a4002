"""The state and the kubeconfig are read without Pulumi only if the result is certain."""

import json
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from kube_ha.cli.access import api_access, kubeconfig
from kube_ha.cli.base import file_backend
from kube_ha.cli.stack import unchanged
from kube_ha.control_plane.kubeconfig import render
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import DeployedEngine, resource

CHECKPOINT = json.dumps({"version": 3, "checkpoint": {"latest": {"resources": []}}})
FILE = "stacks/project/s.json"


@pytest.mark.parametrize(
    ("url", "files", "expected"),
    [
        ("file://{}", {FILE: CHECKPOINT}, {"resources": []}),
        ("file://{}", {"stacks/other/s.json": CHECKPOINT}, {}),
        ("file://{}", {f"{FILE}.bak": CHECKPOINT}, {}),
        ("file://{}", {FILE: CHECKPOINT, f"{FILE}.gz": ""}, None),
        ("file://{}", {FILE: CHECKPOINT[:20]}, None),
        ("file://{}", {f"{FILE}.brotli": ""}, None),
        ("file://{}", {FILE: CHECKPOINT.replace("[]", '[], "manifest": {"version": "v3.999.0"}')}, None),
        ("file://{}", {FILE: CHECKPOINT.replace("3", "5")}, None),
        ("file://{}", {"stacks/s.json": CHECKPOINT, "meta.yaml": "version: 0"}, None),
        ("file://{}/missing", {}, None),
        ("file://{}?no_tmp_dir=true", {FILE: CHECKPOINT}, None),
        ("s3://{}", {FILE: CHECKPOINT}, None),
    ],
)
def test_pulumi_reads_every_unusual_state(url: str, files: dict[str, str], expected, tmp_path: Path) -> None:
    (tmp_path / "Pulumi.yaml").write_text("name: project")
    for name, text in {"meta.yaml": "version: 1", **files}.items():
        (tmp_path / ".pulumi" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / ".pulumi" / name).write_text(text)
    assert file_backend.read_deployment({"PULUMI_BACKEND_URL": url.format(tmp_path)}, tmp_path, "s") == expected


class EncryptingEngine(DeployedEngine):
    def update(self, text: str) -> None:
        self.text = text
        self.found = [resource("pulumi:pulumi:Stack", "s", kubeconfig={"ciphertext": str(len(self.commands))})]
        self.commands.append("up")

    def outputs(self) -> dict[str, str]:
        self.commands.append("decrypt")
        return {"kubeconfig": self.text}


def test_kubeconfig_is_decrypted_only_after_an_update_or_an_edit(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("kube_ha.toolchain.environment.state", lambda: tmp_path)
    engine = EncryptingEngine()

    def read_twice() -> tuple[set[str], int]:
        before = len(engine.commands)
        return {kubeconfig.admin_kubeconfig(engine) for _ in range(2)}, len(engine.commands) - before

    engine.update("first")
    assert read_twice() == ({"first"}, 2)
    assert [path.name for path in tmp_path.iterdir()] == [".gitignore"]
    path = kubeconfig.kubeconfig_path(engine.stack)
    kubeconfig.save(engine, path)
    assert read_twice() == ({"first"}, 0)
    engine.update("first")
    assert read_twice() == ({"first"}, 1)
    engine.update("rotated")
    assert read_twice() == ({"rotated"}, 2)
    kubeconfig.save(engine, path)
    path.write_text("edited")
    assert read_twice() == ({"rotated"}, 2)


def test_a_stack_that_needed_a_tunnel_opens_it_without_decrypting_or_waiting(tmp_path: Path, monkeypatch) -> None:
    engine, waits, network = EncryptingEngine(), [], SimpleNamespace(latency=60.0, has_tunnel=True)

    def tunnel(text, *_):
        if not network.has_tunnel:
            raise RefusedError("no tunnel")
        return nullcontext(SimpleNamespace(kubeconfig=kubeconfig.via_local_port(text, 16443)))

    def access():
        waits.clear()
        before = len(engine.commands)
        with api_access.open_kubeconfig(engine) as text:
            return kubeconfig.endpoint(text)[0], sum(waits), engine.commands[before:]

    monkeypatch.setattr("kube_ha.toolchain.environment.state", lambda: tmp_path)
    monkeypatch.setattr("os.environ", {})
    monkeypatch.setattr(kubeconfig, "is_api_reachable", lambda _, s=3.0: waits.append(s) or network.latency < s)
    monkeypatch.setattr(api_access, "Tunnel", tunnel)
    monkeypatch.setattr(api_access, "forwarding", lambda *_: None)
    monkeypatch.setattr(api_access, "preferred_port", lambda _: 16443)
    monkeypatch.setattr(api_access, "is_local", lambda _: False)
    engine.update(text := render("s", "https://10.0.0.1:6443", "Q0E=", {}))
    assert access() == ("127.0.0.1", 3.0, ["decrypt"])
    path = kubeconfig.kubeconfig_path(engine.stack)
    kubeconfig.save_reachable(engine, path, text, kubeconfig.via_local_port(text, 16443))
    assert access() == ("127.0.0.1", 0.3, [])
    assert kubeconfig.admin_kubeconfig(engine) == text
    network.latency = 0.1
    assert access() == ("10.0.0.1", 0.3, [])
    network.latency, network.has_tunnel = 1.0, False
    assert access() == ("10.0.0.1", 3.3, [])
    engine.update(render("s", "https://10.0.0.2:6443", "Q0E=", {}))
    assert access() == ("10.0.0.2", 3.0, ["decrypt"])


@pytest.mark.parametrize(
    ("steps", "goal", "expected"),
    [
        (["same"], {"inputDiff": {}}, True),
        (["same"], {"inputDiff": {"updates": {"sources": "unknown"}}}, True),
        (["same"], {"inputDiff": {"deletes": ["ssh"]}}, False),
        (["same"], {"outputDiff": {"adds": {"sources": "new"}}}, False),
        (["same"], {"provider": "newer"}, False),
        (["update"], {"inputDiff": {}}, False),
        (["delete"], None, False),
    ],
)
def test_plan_is_compared_with_the_state(steps: list[str], goal, expected: bool) -> None:
    host = resource("hosts:index:Host", "a")
    plans = {host["urn"]: {"steps": steps, "goal": goal}}
    assert unchanged.is_unchanged({"resourcePlans": plans}, [], [host]) is expected
    assert not unchanged.is_unchanged({"resourcePlans": {**plans, "new": {"steps": ["create"]}}}, [], [host])
