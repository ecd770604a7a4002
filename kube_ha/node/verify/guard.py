"""Run the application checks before and after a change to one node, through this machine's own API server.

Only a check that passed before the change can stop it. A broken cluster can therefore always be repaired.
"""

import json
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from kube_ha.node.addons import network_policies
from kube_ha.node.base import codes
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG, Kubectl, KubectlError, local_kubectl
from kube_ha.node.kubernetes.api_server import not_ready
from kube_ha.node.verify import memory
from kube_ha.node.verify.objects import LABEL
from kube_ha.node.verify.results import Check, Outcome, Result, failed, passed_checks
from kube_ha.node.verify.run import Verification
from kube_ha.node.verify.target import PATIENCE_SECONDS, Target

BEFORE_SECONDS: Final = 20.0
"""Patience of the run before a change. It is short, because a broken cluster is waiting for its repair."""
MAX_FAILURES: Final = 3
"""Number of failed checks that a message names."""


def run_checks(
    context: Context, node: str, skipped: Collection[Check], patience: float, excluded: Collection[str] = ()
) -> list[Result]:
    """Test `node`, with one other Node that is not in `excluded` as its peer. Raises `ApiError`."""
    machine, client = context.machine, local_kubectl(context, 10)

    target = Target(
        own_network=machine.kubernetes.pod_network,
        enforces_policies=network_policies.enforced(machine),
        skipped=skipped,
        nodes=[node],
        excluded=dict.fromkeys(excluded, "the node is new and untested"),
        sample=2,
        api_server=machine.address if node == machine.name else "",
        dns_domain=machine.kubernetes.dns_domain,
        patience_seconds=patience,
    )
    verification = Verification(client, target, items=client.items)
    results = verification.run()
    # After a failure, a rollback or a repair must not wait.
    if all(result.outcome is not Outcome.FAILED for result in results):
        verification.await_disk()
    return results


def issue_token(kubectl: Kubectl) -> str:
    """Return a token such as a running pod has, or an empty string. Its account has no permissions."""
    with suppress(KubectlError):
        return kubectl("create", "token", "default", "--namespace=kube-system", "--duration=30m").strip()
    return ""


def review_token(context: Context, token: str) -> Result:
    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}}
    request = ("create", "--raw=/apis/authentication.k8s.io/v1/tokenreviews", "--filename=-")
    try:
        status = json.loads(local_kubectl(context, 10)(*request, stdin=json.dumps(review)))["status"]
    except KubectlError as error:
        status = {"error": str(error)}
    if status.get("authenticated"):
        return Result(Check.OLD_TOKENS, "", Outcome.PASSED)
    return failed(Check.OLD_TOKENS, "", f"a token from before the change is refused: {status.get('error', '')}")


def skipped_checks(context: Context, others: Collection[str] = ()) -> set[Check]:
    return {check for check in Check if check in (*context.configuration.skipped_checks, *others)}


@dataclass(frozen=True)
class Guard:
    node: str
    passed: frozenset[Check]
    """The checks that passed before the change."""
    token: str = ""
    """A service account token from before the change."""
    excluded: frozenset[str] = frozenset()
    """Nodes that must not serve as the peer, because the same change may have broken them."""

    @property
    def has_pods(self) -> bool:
        """Whether the node ran the test pods, without which most checks say nothing."""
        return Check.PODS in self.passed

    def failure(self, context: Context, patience: float = PATIENCE_SECONDS) -> str | None:
        """Run the checks again. Describe those that passed before and fail now, or return None."""
        expected = self.passed - skipped_checks(context)
        results = [review_token(context, self.token)] if self.token and Check.OLD_TOKENS in expected else []
        if self.has_pods and expected - {Check.OLD_TOKENS, Check.MEMORY}:
            try:
                results += run_checks(context, self.node, set(Check) - expected, patience, self.excluded)
            except ApiError as error:
                return f"the API server no longer answers the requests of the application checks: {error}"
        failures = [r for r in results if r.is_regression and r.node in (self.node, "")]
        if Check.MEMORY in expected and not failures:
            database = memory.database_bytes(context.paths.etcd_volume)
            results = memory.after_change(local_kubectl(context, 10), self.node, database)
            failures = [result for result in results if result.is_regression]
        return describe(failures)


def before(context: Context, node: str, excluded: Collection[str] = (), also_skipped: Collection[str] = ()) -> Guard:
    """Record which checks pass on a Node now."""
    is_set_up = (context.paths.root / KUBECONFIG).is_file()
    if not is_set_up or not_ready(context.machine.address, context.paths.authority) is not None:
        return Guard(node, frozenset())
    is_own = node == context.machine.name
    token = issue_token(local_kubectl(context, 10)) if is_own else ""
    results = [review_token(context, token)] if token else []
    if is_own and Check.MEMORY not in also_skipped:
        database = memory.database_bytes(context.paths.etcd_volume)
        results += memory.before_change(local_kubectl(context, 10), node, database)
    with suppress(ApiError):
        results += run_checks(context, node, skipped_checks(context, also_skipped), BEFORE_SECONDS, excluded)
    passed = passed_checks(results, node)
    context.set_warning(codes.CHECKS_REFUSED, describe_refused(results))
    context.log("checks", f"before the change of {node}, these checks pass: {', '.join(sorted(passed)) or 'none'}")
    return Guard(node, passed, token)


def describe_refused(results: Iterable[Result]) -> str:
    """Return the warning about checks that cannot guard a change, or an empty string."""
    if not (refused := [result for result in results if result.is_refused]):
        return ""
    names = ", ".join(dict.fromkeys(result.check for result in refused))
    return (
        f"changes are not tested, because an admission policy refuses these application checks: {names}. Exempt the"
        f" namespaces with the label {LABEL}"
    )


def describe(failures: Iterable[Result]) -> str | None:
    if not (listed := list(failures)):
        return None
    causes = ". ".join(failure.describe()[0].upper() + failure.describe()[1:] for failure in listed[:MAX_FAILURES])
    names = ", ".join(failure.check for failure in listed)
    return f"the change breaks applications. {causes}. If this effect is intended, add [{names}] to kube-ha:skipChecks"
