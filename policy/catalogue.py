"""All rules of the policy pack, grouped by topic."""

from collections.abc import Mapping
from types import ModuleType
from typing import Final

from kube_ha.policy.rule import Rule
from kube_ha.policy.rules import (
    backups,
    configuration,
    encryption,
    exposure,
    identity,
    load_balancing,
    observation,
    quorum,
    recovery,
    spread,
    storage,
    versions,
    workloads,
)

GROUPS: Final[Mapping[str, ModuleType]] = {
    "Spread over zones": spread,
    "Quorum": quorum,
    "Storage": storage,
    "Backups": backups,
    "Exposure": exposure,
    "Encryption": encryption,
    "Identity": identity,
    "Load balancing": load_balancing,
    "Recovery": recovery,
    "Flags and kubelet fields": configuration,
    "Versions": versions,
    "Observation": observation,
    "Workloads": workloads,
}


def rules_of(module: ModuleType) -> tuple[Rule, ...]:
    return tuple(value for value in vars(module).values() if isinstance(value, Rule))


RULES: Final[Mapping[str, Rule]] = {rule.name: rule for module in GROUPS.values() for rule in rules_of(module)}
