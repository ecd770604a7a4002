"""The mock providers' generated facts match the official providers and the stacks of today."""

import pytest

from tests.emulation.providers.bridge.facts import FOLDER
from tests.support.official.facts import PROVIDERS, generate


@pytest.mark.timeout(900)
@pytest.mark.parametrize("package", PROVIDERS)
def test_generated_facts_are_current(package, tmp_path):
    stored = (FOLDER / f"{package}.json").read_text()
    assert generate(package, tmp_path).splitlines() == stored.splitlines(), "run python -m tests.support.official.facts"
