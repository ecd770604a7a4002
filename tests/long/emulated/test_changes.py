"""Changes to a GKE stack are as documented. The group `changes` covers all stacks."""

import shutil

import pytest

from kube_ha.settings.state.change_effects import RULES
from tests.support.changes import effects
from tests.support.conda import INSTALLER

pytestmark = pytest.mark.skipif(not shutil.which(INSTALLER), reason=f"the providers are installed by {INSTALLER}")


def test_no_change_has_an_undocumented_effect(tmp_path):
    results = effects.outcomes("GKE", ["small-gke"], tmp_path)
    observed = effects.observed_effects(results)
    undocumented = {name: found for name, found in observed.items() if found - set(RULES[name].on("GKE"))}
    assert (effects.surprises(results), undocumented) == ([], {})
