"""Entry point of the policy pack: `pulumi up --policy-pack policy`."""

import sys
from pathlib import Path

from pulumi_policy import EnforcementLevel, PolicyPack

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from kube_ha import startup

startup.tune_interpreter()

from kube_ha.policy.catalogue import RULES  # noqa: E402 - must come after the tuning
from kube_ha.policy.pack import Pack, is_strict  # noqa: E402

PolicyPack(
    "kube-ha",
    policies=Pack(list(RULES.values()), strict=is_strict()).policies,
    enforcement_level=EnforcementLevel.MANDATORY,
    display_name="kube-ha: highly available control planes",
)
