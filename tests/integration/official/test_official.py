"""The official providers of AWS and Google Cloud accept the resources of the stacks."""

import shutil
from pathlib import Path

import pytest

from tests.emulation.providers.gcp.package import KINDS
from tests.integration.gcp import test_published as gcp
from tests.support.aws.published.asked import ask
from tests.support.official.provider import INSTALLER, Official
from tests.support.program.stacks import settings_of

pytestmark = [
    pytest.mark.skipif(not shutil.which(INSTALLER), reason=f"the providers are installed by {INSTALLER}"),
]

PRODUCTION = ("prod-aws", "prod-eks")
"""The long group `clouds` has all other stacks and their variants."""
BETA = "gcp:projects/serviceIdentity:ServiceIdentity"
"""Of Google's beta provider alone."""


def test_that_of_aws_takes_every_resource_and_refuses_a_wrong_one(tmp_path: Path) -> None:
    official = Official("aws", tmp_path)
    asked = [(one.token, one.name, one.inputs) for stack in PRODUCTION for one in ask(stack, settings_of(stack))]
    assert official.refusals(asked) == []
    kind, name, inputs = next(one for one in asked if one[0].endswith(":SecurityGroup"))
    wrong = [(kind, name, {**inputs, "colour": "red"}), (kind, name, {**inputs, "description": "x" * 256})]
    unknown, long = official.refusals(wrong)
    assert "SecurityGroup.colour: no such property" in unknown
    assert "expected length of description" in long


def test_that_of_google_takes_every_resource(tmp_path: Path) -> None:
    asked = [
        (kind, name, {"name": name, **inputs} if KINDS[kind].named else inputs)
        for stack in gcp.STACKS
        for kind, name, inputs in gcp.asked(stack)
        if kind != BETA
    ]
    assert Official("google", tmp_path).refusals(asked) == []
