"""An API server that lacks memory is named, even if the kernel kills nothing."""

import pytest

from kube_ha.node.overload.memory_kills import is_thrashing


@pytest.mark.parametrize(
    ("faults_at", "seconds", "expected"),
    [
        pytest.param(lambda second: 40 * second, 22, True, id="starved"),
        pytest.param(lambda second: 40 * second, 18, False, id="too early to tell"),
        pytest.param(lambda second: 700, 60, False, id="running"),
        pytest.param(lambda second: 100 * min(second, 8), 22, False, id="a start with a cold cache"),
        pytest.param(lambda second: 40 * (second % 16), 22, False, id="a restart"),
    ],
)
def test_only_lasting_page_faults_count(faults_at, seconds, expected):
    assert is_thrashing([(second, faults_at(second)) for second in range(0, seconds + 1, 2)]) is expected
