import pytest

from tests.emulation.runs.emulation import emulator
from tests.support.official.emulated import OfficialAws


@pytest.fixture
def official(tmp_path):
    with emulator(tmp_path / "emulator.log") as url:
        yield OfficialAws(tmp_path, url)
