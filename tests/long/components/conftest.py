import pytest

from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE
from tests.emulation.runs.emulation import emulator


@pytest.fixture
def aws(tmp_path):
    """Yield the environment variables for an emulated AWS."""
    with emulator(tmp_path / "emulator.log") as url:
        yield {ENDPOINT_VARIABLE: url}
