"""An entry of a list in the settings keeps its resource, wherever it moves in the list.

Pulumi deletes last, and AWS refuses a second rule for a range and a second access entry for a principal.
"""

from collections.abc import Sequence
from typing import Any

import pytest

from tests.support.aws.stacks import register
from tests.support.program.recorder import Recorder
from tests.support.program.stacks import settings_of

NETWORK, OFFICE, VPN = "10.77.0.0/16", "10.1.0.0/16", "10.2.0.0/16"
ONCALL, DEPLOYER = (f"arn:aws:iam::123456789012:role/{name}" for name in ("oncall", "deployer"))
RULES = {"dev-aws": "masters", "small-aws": "load-balancer", "small-eks": "endpoint"}
"""Stack → the security group that lets its clients in."""


def rules(stack: str, cidrs: Sequence[str]) -> dict[str, str]:
    """Name → range."""
    found = register(stack, settings_of(stack, loadBalancer={"cidrs": cidrs}))
    return {one.name: one.inputs["cidrIpv4"] for one in found if f"-{RULES[stack]}-clients-" in one.name}


def entries(*administrators: str) -> dict[tuple[str, str], str]:
    """Type and name → principal."""
    found = register("small-eks", settings_of("small-eks", administrators=administrators))
    return {(one.type, one.name): one.inputs["principalArn"] for one in found if "-administrator-" in one.name}


@pytest.fixture
def aliases(monkeypatch: pytest.MonkeyPatch) -> dict[tuple[str, str], list[str]]:
    """Type and name of whatever is registered → its other names."""
    found = {}
    record = Recorder.RegisterResource

    def recording(recorder: Recorder, request: Any) -> Any:
        found[request.type, request.name] = [alias.spec.name for alias in request.aliases if alias.spec.name]
        return record(recorder, request)

    monkeypatch.setattr(Recorder, "RegisterResource", recording)
    return found


@pytest.mark.parametrize("stack", RULES)
def test_a_range_keeps_its_rule_and_the_numbered_name_of_older_stacks(stack, aliases):
    before = rules(stack, [OFFICE, VPN])
    assert {before[name]: others for (_, name), others in aliases.items() if name in before} == {
        cidr: [f"{stack}-{RULES[stack]}-clients-{number}"] for number, cidr in enumerate((NETWORK, OFFICE, VPN), 1)
    }
    assert rules(stack, [VPN]) == {name: cidr for name, cidr in before.items() if cidr != OFFICE}


def test_an_administrator_keeps_their_access_and_the_numbered_name_of_older_stacks(aliases):
    before = entries(ONCALL, DEPLOYER)
    numbered = {ONCALL: ["small-eks-administrator-1"], DEPLOYER: ["small-eks-administrator-2"]}
    assert len(before) == 4, "an entry and its policy for each"
    assert all(aliases[resource] == numbered[who] for resource, who in before.items())
    assert entries(DEPLOYER, DEPLOYER) == {name: who for name, who in before.items() if who != ONCALL}
