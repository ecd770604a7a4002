"""The real engine with the policy pack and a provider that echoes its inputs."""

from collections.abc import Iterator

import pytest

from tests.support.policy.echo import Echo, serving
from tests.support.policy.engine import Engine


@pytest.fixture(scope="module")
def provider() -> Iterator[tuple[Echo, str]]:
    with serving() as served:
        yield served


@pytest.fixture(scope="module")
def engine(tmp_path_factory: pytest.TempPathFactory, provider: tuple[Echo, str]) -> Engine:
    return Engine(tmp_path_factory.mktemp("engine"), provider[1])
