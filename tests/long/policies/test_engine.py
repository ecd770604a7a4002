"""Under the real engine, every rule refuses its broken program."""

import shutil

import pytest

from kube_ha.policy.catalogue import RULES
from kube_ha.policy.declared import DEFAULT_SCENARIO
from kube_ha.policy.rule import Level
from tests.support.policy.broken import TABLE, Broken
from tests.support.policy.engine import Engine
from tests.support.policy.engine_fixtures import engine, provider

__all__ = ["engine", "provider"]

pytestmark = [
    pytest.mark.skipif(shutil.which("pulumi") is None, reason='pulumi is not on PATH: eval "$(make -s env)"'),
]


@pytest.mark.parametrize("broken", {broken.rule: broken for broken in TABLE}.values(), ids=str)
def test_every_rule_fails_its_broken_program_and_no_other_does(engine: Engine, broken: Broken) -> None:
    ran = engine.preview(broken.program)
    # What critical alone insists on is advised to a program that declares no scenario.
    if RULES[broken.rule].levels[DEFAULT_SCENARIO] is Level.ADVISORY:
        assert (ran.rules(), ran.status) == (set(), 0), ran.output
        assert f"{broken.rule}: " in ran.output
    else:
        assert (ran.rules(), ran.rules("advisory")) == ({broken.rule}, set()), ran.output
        assert ran.status != 0
