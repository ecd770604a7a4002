"""The results of a drill in which a tenant overloads the control plane."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

RECOVERY_SECONDS: Final = 60.0


@dataclass(frozen=True)
class TenantResult:
    requests: int
    """Number of the bystander's requests, from the start of the load until the cluster has recovered."""
    failed: int
    """Number of those requests that failed despite one retry."""
    forbidden: int
    p99_seconds: float
    named_seconds: float | None
    """Time from the start of the load until an agent's warning named the tenant."""
    recovery_seconds: float | None
    """Time from the end of the load until the whole control plane was healthy, with the tenant's objects in place."""
    restarted: tuple[str, ...]
    """The etcd members that restarted."""
    tenant_statuses: Mapping[str, int]
    """Number of the tenant's requests by HTTP status. The status 0 stands for a broken connection or a timeout."""

    def failures(self) -> Iterator[str]:
        if self.restarted:
            yield f"etcd restarted on {', '.join(self.restarted)}"
        if self.failed:
            yield f"{self.failed} of the bystander's {self.requests} requests failed, {self.forbidden} with HTTP 403"
        if self.recovery_seconds is None or self.recovery_seconds > RECOVERY_SECONDS:
            yield f"the control plane was not healthy {RECOVERY_SECONDS:g} s after the end of the load"

    def describe(self) -> str:
        named = "not named" if self.named_seconds is None else f"named after {self.named_seconds:.0f} s"
        healthy = "did not recover" if self.recovery_seconds is None else f"recovered in {self.recovery_seconds:.0f} s"
        answers = (
            f"{count} {'lost' if code == '0' else f'with HTTP {code}'}" for code, count in self.tenant_statuses.items()
        )
        return (
            f"{self.failed} of the bystander's {self.requests} requests failed, and its p99 was"
            f" {self.p99_seconds:.2f} s. The tenant was {named}. The cluster {healthy}, and"
            f" {len(self.restarted)} etcd members restarted."
            + f" The tenant's requests: {', '.join(answers)}."
            * bool(self.tenant_statuses)
        )
