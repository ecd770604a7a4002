"""Lifecycle of a managed stack under the real engine: create, change, destroy, create again."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from kube_ha.cli.acceptance.steps import Step
from kube_ha.cli.base.engine import Engine as Typed
from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.stack import down
from kube_ha.platforms.registry import Management
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE
from tests.emulation.runs.eks import Eks
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.lifecycle import Lifecycle
from tests.emulation.runs.project import cloud_stack_names
from tests.emulation.runs.scenes import scene
from tests.support.emulation.previewing import project
from tests.support.program.stacks import settings_of

MANAGED: Final = [stack for stack in cloud_stack_names() if settings_of(stack).control_plane is Management.MANAGED]
QUICKEST = "dev-gke"
"""Stack that the long group `emulated` runs."""
DESTROYED_BY_CLI: Final = "small-eks"
"""Stack that is destroyed with `kube-ha down`. The others use `pulumi destroy`."""


@pytest.fixture
def make_down(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[[Lifecycle], None]:
    """Return a function that runs `kube-ha down` on an emulated stack."""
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


def check_destroy_resumes(life: Lifecycle, stage: Eks, make_down: Callable[[Lifecycle], None]) -> None:
    """Check that `kube-ha down` resumes after a node group outside the stack made EKS block the deletion."""
    cluster, role = stage.cluster, stage.nodes[0]["nodeRole"]
    foreign_group = {"clusterName": cluster["name"], "nodegroupName": "somebodys"}
    subnets = cluster["resourcesVpcConfig"]["subnetIds"]
    stage.aws("eks", "create_nodegroup", **foreign_group, nodeRole=role, subnets=subnets)
    before = len(life.engine.resources())
    with pytest.raises(EngineError):
        make_down(life)
    assert 0 < len(life.engine.resources()) < before
    stage.aws("eks", "delete_nodegroup", **foreign_group)
    make_down(life)
    assert not life.engine.resources()
    stage.describe_retained()


def show(step: Step) -> None:
    """Print the step's duration and summary, which `pytest -s` shows."""
    print(f"{step.title}: {step.outcome.seconds:.0f} s, {step.summary}")


def run_lifecycle(stack: str, tmp_path: Path, make_down: Callable[[Lifecycle], None]) -> None:
    stack_project = project(tmp_path, stack)
    with scene(stack_project, stack_project.settings) as stage:
        life = Lifecycle(Engine(stack_project, stage.environment), stage)
        life.policy_options = ()  # the long group `policies` checks the stacks
        show(life.create("create"))
        show(life.change())
        for step in life.second_year():
            show(step)
        if stack == DESTROYED_BY_CLI:
            assert isinstance(stage, Eks)
            check_destroy_resumes(life, stage, make_down)
        else:
            show(life.destroy())
        show(life.create("create again"))
