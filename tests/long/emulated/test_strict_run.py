"""prod-aks on a provider that previews and refreshes as the official one does. The long group `managed` has more."""

from pathlib import Path

import pytest

from tests.emulation.providers.azure_native.records import CLUSTER
from tests.support.azure.strict_run import StrictRun


@pytest.mark.timeout(600)
def test_a_stack_passes_the_strict_policies_from_its_first_preview_to_a_changed_tag(tmp_path: Path) -> None:
    run = StrictRun(tmp_path, "prod-aks")
    assert ("create", CLUSTER) in run.preview()
    run.up()

    run.refresh()
    assert len(run.cluster_in_state()["inputs"]["agentPoolProfiles"]) == 4, "the refresh copies the pools"
    assert run.preview() == set()

    run.project.configure({"tags": {"team": "platform"}})
    planned = run.preview()
    assert ("update", CLUSTER) in planned
    assert {operation for operation, kind in planned if kind.startswith("azure-native:")} == {"update"}
