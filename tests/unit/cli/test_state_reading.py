"""The state and the kubeconfig are read without Pulumi only if the result is certain."""

import json
from pathlib import Path

import pytest

from kube_ha.cli import file_backend, kubeconfig, unchanged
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
