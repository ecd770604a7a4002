"""A mock provider's preview of a new resource equals the official provider's plan."""

import shutil
from itertools import chain, repeat

import pytest

from kube_ha.offline.plugins.mock_provider import UNKNOWN
from tests.emulation.providers.bridge import facts, values
from tests.support.aws.published.recorded_resources import record_resources
from tests.support.conda import INSTALLER
from tests.support.gcp.stacks import example_resources, with_name
from tests.support.official.facts import BETA, PROVIDERS, terraform_members, terraform_name
from tests.support.official.plans import plan
from tests.support.official.provider import OfficialProvider
from tests.support.official.terraform import listed, type_of
from tests.support.program.stacks import settings_of

pytestmark = pytest.mark.skipif(not shutil.which(INSTALLER), reason=f"the providers are installed by {INSTALLER}")


def production_resources(package):
    if package == "gcp":
        return [(found[0], with_name(*found)) for found in example_resources("prod-gke") if found[0] != BETA]
    stacks = ("prod-aws", "prod-eks")
    return [(found.token, found.inputs) for stack in stacks for found in record_resources(stack, settings_of(stack))]


def differences(path, mocked, schema, members, planned):
    """Yield each property that only the plan has as unknown, and each known scalar that differs."""
    after, unknown = planned
    for name, value in mocked.items():
        where, spec = f"{path}.{name}", schema[name]
        key = terraform_name(members, name, where)
        if key is None or value == UNKNOWN or spec.configured:
            continue
        if unknown.get(key) is True:
            yield f"{where}: known only in the mock provider"
        elif value and (inner := terraform_members(members[key])) and spec.type != "set":
            blocks = zip(listed(after[key]), chain(listed(unknown.get(key, [])), repeat({})), strict=False)
            for block, planned_block in zip(listed(value), blocks, strict=True):
                yield from differences(where, block, spec.members, inner, planned_block)
        elif spec.type in ("string", "number", "boolean") and not spec.json and text(value) != text(after[key]):
            yield f"{where}: {value!r} instead of {after[key]!r}"


def text(value):
    """Return a scalar as text, because the bridge converts some strings to numbers or booleans."""
    return str(value or "").lower()


@pytest.mark.parametrize("package", ["aws", "gcp"])
def test_mock_preview_has_the_unknowns_and_defaults_of_the_official_plan(package, tmp_path):
    official, schemas = OfficialProvider(PROVIDERS[package], tmp_path), facts.load(package)
    by_shape = {(token, *sorted(inputs)): (token, inputs) for token, inputs in production_resources(package)}
    resources = {f"r{number}": resource for number, resource in enumerate(by_shape.values())}
    found = set()
    for label, change in plan(official, resources).items():
        token, inputs = resources[label]
        mocked = values.planned_creation(inputs, schemas[token])
        members = terraform_members(official.types[type_of(token, official.types)])
        planned = change["after"], change["after_unknown"]
        found.update(differences(token, mocked, schemas[token], members, planned))
    assert not found, "\n".join([*sorted(found), "run python -m tests.support.official.facts"])
