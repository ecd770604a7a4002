"""Tests of the `eventually` helper. No machines are booted."""

from collections.abc import Iterator

import pytest

from tests.support.machines.stack import eventually


def test_condition_that_raises_is_retried() -> None:
    answers: Iterator[bool | Exception] = iter([OSError("no leader"), False, True])

    def condition() -> bool:
        answer = next(answers)
        if isinstance(answer, Exception):
            raise answer
        return answer

    eventually(condition, str, 30)
    assert list(answers) == []


def test_timeout_reports_the_diagnostics_and_the_last_result() -> None:
    def condition() -> bool:
        raise OSError("no leader")

    with pytest.raises(AssertionError, match=r"timed out after 0 s: an election; last result: OSError\('no leader'\)"):
        eventually(condition, lambda: "an election", 0)
