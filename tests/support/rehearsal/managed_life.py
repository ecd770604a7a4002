"""The life of a managed stack under the real engine: create, change, destroy, create again."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from kube_ha.cli import down
from kube_ha.cli.engine import Engine as Typed
from kube_ha.cli.engine import EngineError
from kube_ha.components.registry import Management
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE
from tests.emulation.runs.eks import Eks
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.lifecycle import Lifecycle, Step
from tests.emulation.runs.project import cloud_stack_names
from tests.emulation.runs.scenes import scene
from tests.support.program.stacks import settings_of
from tests.support.rehearsal.previewing import project

MANAGED: Final = [stack for stack in cloud_stack_names() if settings_of(stack).control_plane is Management.MANAGED]
QUICKEST = "dev-gke"
"""The stack of the integration tier."""
TYPED: Final = "small-eks"
"""Ends by `make down`; the others by the engine alone."""


@pytest.fixture
def make_down(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[[Lifecycle], None]:
    """`make down` of a rehearsed stack, as its owner types it."""
    monkeypatch.setattr(down, "confirm", lambda *_: None)
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)

    def typed(life: Lifecycle) -> None:
        emulated = {"AWS_ACCESS_KEY_ID": "emulated", "AWS_SECRET_ACCESS_KEY": "emulated"}
        for name, value in {**emulated, "AWS_ENDPOINT_URL": life.engine.env[ENDPOINT_VARIABLE]}.items():
            monkeypatch.setenv(name, value)
        engine = Typed(life.engine.stack, life.engine.repository)
        engine.env = {**os.environ, **life.engine.env}
        down.down(engine)

    return typed


def goes_on(life: Lifecycle, stage: Eks, make_down: Callable[[Lifecycle], None]) -> None:
    """A destroy that EKS stops in the middle, since somebody's nodes are in the cluster, is gone on with."""
    cluster, role = stage.cluster, stage.nodes[0]["nodeRole"]
    strange = {"clusterName": cluster["name"], "nodegroupName": "somebodys"}
    subnets = cluster["resourcesVpcConfig"]["subnetIds"]
    stage.aws("eks", "create_nodegroup", **strange, nodeRole=role, subnets=subnets)
    before = len(life.engine.resources())
    with pytest.raises(EngineError):
        make_down(life)
    assert 0 < len(life.engine.resources()) < before
    stage.aws("eks", "delete_nodegroup", **strange)
    make_down(life)
    assert not life.engine.resources()
    stage.describe_retained()


def show(step: Step) -> None:
    """What it took, for whoever runs it with `-s`."""
    print(f"{step.title}: {step.outcome.seconds:.0f} s, {step.summary}")


def live(stack: str, tmp_path: Path, make_down: Callable[[Lifecycle], None]) -> None:
    made = project(tmp_path, stack)
    with scene(made, made.settings) as stage:
        life = Lifecycle(Engine(made, stage.environment), stage)
        life.policy_options = ()  # the long group `policies` checks the stacks
        show(life.create("create"))
        show(life.change())
        if stack == TYPED:
            assert isinstance(stage, Eks)
            goes_on(life, stage, make_down)
        else:
            show(life.destroy())
        show(life.create("create again"))
