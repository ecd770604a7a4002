"""`kube-ha acceptance-test` asks first, and keeps secret settings encrypted. Long tests deploy the copy."""

import pytest

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.cli.clouds.aws.commands import AwsCommands
from kube_ha.operations.base.refused import RefusedError
from tests.support.emulation.acceptance import NAME, account, stacks

UNCHANGED = (["Pulumi.small-eks.yaml"], ["small-eks"])


@pytest.fixture(scope="module")
def opened(tmp_path_factory):
    with account(tmp_path_factory.mktemp("acceptance"), "small-eks") as engine_and_cloud:
        yield engine_and_cloud


def test_the_cost_is_stated_and_nothing_is_created_without_a_confirmation(opened, tmp_path, capsys, monkeypatch):
    source, _ = opened
    monkeypatch.setattr(AwsCommands, "require_api_access", lambda *_: None)
    with pytest.raises(RefusedError, match=r"confirmation requires a terminal.*--yes"):
        command.run(source, tmp_path / "report.html", yes=False)
    printed = " ".join(capsys.readouterr().err.split())
    monthly = float(printed.partition("estimated cost: US$ ")[2].split()[0].replace(",", ""))
    assert float(printed.partition("costs about US$ ")[2].split()[0]) == pytest.approx(monthly / 730, abs=0.01)
    assert monthly > 100
    assert stacks(source) == UNCHANGED


def test_a_secret_setting_is_encrypted_again_for_the_copy(opened):
    source, _ = opened
    before = source.file.read_text()
    source.read("config", "set", "--secret", "--path", "kube-ha:tags.team", typed="hidden-team")
    source.read("config", "set", "--secret", "aws:token", typed="hidden-token")
    engine = stack_copy.create(source, NAME)
    try:
        assert "hidden" not in engine.file.read_text()
        assert engine.settings.tags == {"team": "hidden-team"}
        assert engine.read("config", "get", "aws:token", "--stack", NAME).strip() == "hidden-token"
        engine.configure({"tags": {**engine.settings.tags, "stage": "test"}})
        assert "hidden" not in engine.file.read_text()
        assert engine.settings.tags == {"team": "hidden-team", "stage": "test"}
    finally:
        stack_copy.remove(engine)
        source.file.write_text(before)
