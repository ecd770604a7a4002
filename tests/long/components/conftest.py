import pytest

from kube_ha.offline.plugins.aws.connection import ENDPOINT_VARIABLE
from kube_ha.offline.rehearsal.emulation import emulator


@pytest.fixture
def aws(tmp_path):
    """The environment of an emulated AWS."""
    with emulator(tmp_path / "emulator.log") as url:
        yield {ENDPOINT_VARIABLE: url}
