"""The official providers of AWS and Google Cloud accept the resources of the stacks."""

import shutil
from pathlib import Path

import pytest

from tests.emulation.providers.gcp.package import KINDS
from tests.integration.components.gcp import test_published as gcp
from tests.support.aws.published.recorded_resources import record_resources
from tests.support.conda import INSTALLER
from tests.support.official.facts import BETA
from tests.support.official.provider import OfficialProvider
from tests.support.program.stacks import settings_of

pytestmark = [
    pytest.mark.skipif(not shutil.which(INSTALLER), reason=f"the providers are installed by {INSTALLER}"),
]

PRODUCTION = ("prod-aws", "prod-eks")
"""The long test group `clouds` covers all other stacks and their variants."""


def test_aws_provider_accepts_every_resource_and_refuses_invalid_inputs(tmp_path: Path) -> None:
    official = OfficialProvider("aws", tmp_path)
    resources = [
        (resource.token, resource.name, resource.inputs)
        for stack in PRODUCTION
        for resource in record_resources(stack, settings_of(stack))
    ]
    assert official.refusals(resources) == []
    kind, name, inputs = next(resource for resource in resources if resource[0].endswith(":SecurityGroup"))
    wrong = [(kind, name, {**inputs, "colour": "red"}), (kind, name, {**inputs, "description": "x" * 256})]
    unknown, long = official.refusals(wrong)
    assert "SecurityGroup.colour: no such property" in unknown
    assert "expected length of description" in long


def test_google_provider_accepts_every_resource(tmp_path: Path) -> None:
    resources = [
        (kind, name, {"name": name, **inputs} if KINDS[kind].named else inputs)
        for stack in gcp.STACKS
        for kind, name, inputs in gcp.asked(stack)
        if kind != BETA
    ]
    assert OfficialProvider("google", tmp_path).refusals(resources) == []
