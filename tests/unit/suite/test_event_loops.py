"""A failed program leaves no errors that the garbage collector logs during a later test."""

import asyncio
import gc

import pytest

from kube_ha import testing
from tests.support.program.recorder import build


@pytest.mark.parametrize("run", [lambda program: build(program, "shop"), testing.run], ids=["ours", "users"])
def test_a_failed_program_s_futures_are_not_logged_later(run, caplog):
    futures = []

    def program():
        futures.append(asyncio.get_event_loop().create_future())
        futures[0].set_exception(ValueError("a copy of the error"))
        raise ValueError("the error")

    with pytest.raises(ValueError, match="the error"):
        run(program)
    futures.clear()
    gc.collect(0)
    assert "a copy of the error" not in caplog.text
