"""What `make up` adds to `pulumi up`."""

import subprocess
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kube_ha.cli import kubeconfig, up
from kube_ha.cli.engine import EngineError
from kube_ha.cli.refused import RefusedError
from tests.support.cli.engines import Up


def test_the_kubeconfig_is_private_from_its_first_byte_and_replaced_whole(tmp_path: Path) -> None:
    path = tmp_path / "kubeconfig-local"
    path.write_text("old")
    path.chmod(0o644)
    kubeconfig.write_private(path, "new")
    assert (path.read_text(), path.stat().st_mode & 0o777) == ("new", 0o600)
    assert list(tmp_path.iterdir()) == [path]


def test_what_to_try_next_names_the_stack_unless_it_is_the_default() -> None:
    path = Path("/k")
    assert "make kill MACHINE=master-1 STACK=local-critical" in up.next_steps("local-critical", path, local=True)
    assert "STACK=" not in up.next_steps("local", path, local=True)
    assert "make kill" not in up.next_steps("prod-aws", path, local=False)


def test_without_a_network_plugin_it_says_why_nodes_are_not_ready() -> None:
    assert "docs/networking.md" in up.next_steps("local", Path("/k"), local=True, own_plugin=True)
    assert "NotReady" not in up.next_steps("local", Path("/k"), local=True)


BEFORE = (
    "refuse_known_passphrase",
    "check.refuse",
    "interrupted.release_lock",
    "local_machines.refuse_lost",
    "interrupted.forget_creates",
    "authorities.check",
    "balancer.remind",
    "judge",
    "given_up.unlock_balancers",
    "leftovers.sweep",
)


@pytest.fixture
def said(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """What `up` does, in order; nothing of it is done."""
    told: list[str] = []
    for name in BEFORE:
        monkeypatch.setattr(f"kube_ha.cli.up.{name}", lambda engine, name=name: told.append(name))
    return told


class Refusing(Up):
    """An engine whose `up` is where the test ends."""

    def select(self) -> None:
        self.told.append("select")

    def run(self, *arguments: str) -> None:
        raise EngineError(arguments[0])


def test_up_makes_nothing_before_everything_was_asked(said: list[str]) -> None:
    engine = Refusing()
    engine.told = said
    with pytest.raises(EngineError, match="up"):
        up.up(engine)
    # A stack that is selected is made, under whatever passphrase there is.
    assert said == [*BEFORE[:3], "select", *BEFORE[3:]]


@pytest.mark.parametrize(
    "refusing",
    ["refuse_known_passphrase", "check.refuse", "local_machines.refuse_lost", "authorities.check", "judge"],
)
def test_what_one_of_the_checks_refuses_does_not_go_up(
    refusing: str, said: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(f"kube_ha.cli.up.{refusing}", Mock(side_effect=RefusedError(refusing)))
    with pytest.raises(RefusedError, match=refusing):
        up.up(Refusing())


class Judged:
    """An engine whose preview ends like this."""

    stack = "prod-aws"

    def __init__(self, status: int) -> None:
        self.status = status

    def told(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        assert arguments[:3] == ("preview", "--policy-pack", "policy")
        return subprocess.CompletedProcess(arguments, self.status, "members-are-odd: 4 members", "")


def test_a_stack_that_breaks_a_policy_does_not_go_up_and_the_policy_is_shown(
    capsys: pytest.CaptureFixture[str],
) -> None:
    up.check_policies(Judged(0))
    with pytest.raises(EngineError, match="stack prod-aws was not changed"):
        up.check_policies(Judged(255))
    assert "members-are-odd: 4 members" in capsys.readouterr().err


def test_a_known_passphrase_is_refused_by_the_stacks_own_file_and_the_engines_own_environment(tmp_path: Path) -> None:
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks/Pulumi.s.yaml").write_text("config:\n  kube-ha:cloud: aws\n")
    env = {"PULUMI_CONFIG_PASSPHRASE": "local", "PULUMI_BACKEND_URL": "s3://state"}
    engine = SimpleNamespace(stack="s", repository=tmp_path, env=env)
    with pytest.raises(RefusedError, match=r"^stack s: secrets: .*\n  pulumi stack init s --secrets-provider"):
        up.require_private_passphrase(engine)
    env["PULUMI_BACKEND_URL"] = "https://api.pulumi.com"
    up.require_private_passphrase(engine)
