"""Tests that only `up` can delete etcd volumes and load balancers that were removed from the settings."""

from typing import Any

import pytest

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.stack import removed_resources
from kube_ha.operations.base.stack_state import resource_name
from tests.support.aws.published.variants import CERTIFICATE
from tests.support.cli.engines import DeployedEngine, resource
from tests.support.program.stacks import settings_of

CLIENTS = ["203.0.113.0/24"]
PUBLIC = {"public": True, "cidrs": CLIENTS}


class RecordingEngine(DeployedEngine):
    """Fake engine that records the resource names in each command."""

    def read(self, *arguments: str) -> str:
        self.commands.append(" ".join(word.split("::")[-1] for word in arguments[1:-3]))
        return ""


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> RecordingEngine:
    monkeypatch.setattr(removed_resources, "configured_members", lambda engine: {"master-1", "master-2", "master-3"})
    volumes = [resource("aws:ebs/volume:Volume", f"master-{number}", protect=True) for number in range(1, 6)]
    return RecordingEngine(*volumes, resource("aws:s3/bucket:Bucket", "prod-aws", protect=True))


def test_only_volumes_of_removed_members_are_unprotected(engine: RecordingEngine) -> None:
    with removed_resources.unprotect_removed_volumes(engine):
        assert engine.commands == ["unprotect master-4 master-5"]
        engine.found = engine.found[:3]
    assert engine.commands == ["unprotect master-4 master-5"]


def test_remaining_volumes_are_protected_again_after_a_failure(engine: RecordingEngine) -> None:
    with pytest.raises(EngineError), removed_resources.unprotect_removed_volumes(engine):
        del engine.found[3]
        raise EngineError("up")
    assert engine.commands == ["unprotect master-4 master-5", "protect master-5"]


def test_nothing_is_unprotected_when_no_member_is_removed(engine: RecordingEngine) -> None:
    engine.found = engine.found[:3]
    with removed_resources.unprotect_removed_volumes(engine):
        pass
    assert engine.commands == []


def existing_balancers(**internal: bool) -> list[dict[str, Any]]:
    names = {"own": "prod-aws", "public": "prod-aws-public", "tokens": "prod-aws-tokens"}
    return [
        {**resource(removed_resources.BALANCER, names[role]), "inputs": {"internal": is_internal}}
        for role, is_internal in internal.items()
    ]


@pytest.mark.parametrize(
    ("config", "internal", "expected"),
    [
        ({}, {"own": True}, []),
        (PUBLIC, {"own": True, "public": False}, []),
        ({}, {"own": True, "public": False}, ["prod-aws-public"]),
        ({"certificate": CERTIFICATE}, {"own": True, "tokens": True}, []),
        ({}, {"own": True, "tokens": True}, ["prod-aws-tokens"]),
        ({"certificate": CERTIFICATE, **PUBLIC}, {"own": True, "tokens": True}, ["prod-aws-tokens"]),
    ],
    ids=["kept", "public", "no longer public", "for tokens", "no longer for tokens", "moves into the internet"],
)
def test_only_load_balancers_missing_from_the_settings_are_removed(
    config: dict[str, Any], internal: dict[str, bool], expected: list[str]
) -> None:
    removed = removed_resources.removed_balancers(
        settings_of("prod-aws", loadBalancer=config), "prod-aws", existing_balancers(**internal)
    )
    assert [resource_name(balancer) for balancer in removed] == expected


def test_main_load_balancer_is_removed_when_the_stack_needs_none() -> None:
    settings = settings_of("small-aws", scenario="development", masters=1)
    assert len(removed_resources.removed_balancers(settings, "prod-aws", existing_balancers(own=True))) == 1
