"""The real engine on the stand-in: a typo in the program stops it before anything is made, and a cluster whose provider
guards it goes once its guard is lifted.
"""

import json
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest

from kube_ha.cli import provider_guards
from tests.emulation.providers.ledger import FOLDER_VARIABLE, Ledger
from tests.emulation.runs import environment
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.gke import CLUSTER, PROJECT
from tests.support.rehearsal import previewing


@pytest.mark.timeout(300)
def test_a_typo_in_one_enum_of_the_program_is_refused_in_its_preview(tmp_path: Path) -> None:
    project = previewing.project(tmp_path, "dev-gke")
    levers = project.program / "kube_ha/components/gcp/managed/availability_settings.py"
    levers.write_text(levers.read_text().replace('release_channel="REGULAR"', 'release_channel="REGULER"'))
    given = environment.full_environment(project.home, project.state, {"GOOGLE_PROJECT": PROJECT})
    shown = previewing.preview(project, given)
    said = " ".join((shown.stdout + shown.stderr).split())
    assert shown.returncode != 0
    assert "got 'REGULER'; accepted: UNSPECIFIED, RAPID, REGULAR, STABLE, EXTENDED" in said


def guarded() -> list[dict[str, Any]]:
    """A state in which there is nothing but a cluster, whose provider does not delete it."""
    urn = "urn:pulumi:small-gke::kube-ha::"
    stack = {"urn": f"{urn}pulumi:pulumi:Stack::kube-ha-small-gke", "type": "pulumi:pulumi:Stack", "custom": False}
    provider = {
        "urn": f"{urn}pulumi:providers:gcp::small-gke",
        "type": "pulumi:providers:gcp",
        "custom": True,
        "id": "7",
        "inputs": {"project": PROJECT, "version": version("pulumi-gcp")},
        "outputs": {"project": PROJECT, "version": version("pulumi-gcp")},
        "parent": stack["urn"],
    }
    asked = {"name": "c", "location": "europe-west1", "deletionProtection": True}
    cluster = {
        "urn": f"{urn}{CLUSTER}::small-gke",
        "type": CLUSTER,
        "custom": True,
        "id": "c",
        "inputs": asked,
        "outputs": asked,
        "parent": stack["urn"],
        "provider": f"{provider['urn']}::7",
    }
    return [stack, provider, cluster]


@pytest.mark.timeout(600)
def test_a_cluster_goes_once_its_providers_guard_is_lifted(tmp_path: Path) -> None:
    folder = tmp_path / "ledger"
    engine = Engine(
        previewing.project(tmp_path, "small-gke"), {"GOOGLE_PROJECT": PROJECT, FOLDER_VARIABLE: str(folder)}
    )
    Ledger(folder).add("c", CLUSTER, {})
    state = {"version": 3, "deployment": {"manifest": {}, "resources": guarded()}}
    engine.read("stack", "import", typed=json.dumps(state))
    refused = engine.operate("destroy", "--skip-preview")
    assert "deletionProtection is true" in refused.output, refused.output
    provider_guards.disable(engine, engine.resources())
    assert engine.operate("destroy", "--skip-preview").ok
    assert not list(Ledger(folder).entries())
