"""Former location of `kube_ha.operations.base.finding`."""

from kube_ha.operations.base.finding import (
    Finding,
    Kind,
    capacity_findings,
    cost_findings,
    fact,
    note,
    problem,
    run_checks,
)

__all__ = ["Finding", "Kind", "capacity_findings", "cost_findings", "fact", "note", "problem", "run_checks"]
