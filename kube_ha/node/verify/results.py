"""The checks of `kube-ha verify`, their results, and the advice for each failure."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final


class Check(StrEnum):
    """A thing that applications need. The values are the names in `--json` and in the setting `skipChecks`."""

    PODS = "pods"
    LOGS = "logs"
    EXEC = "exec"
    NETWORK = "network"
    FULL_PACKETS = "full-size-packets"
    SERVICES = "services"
    DNS = "dns"
    API = "api"
    POLICY = "network-policy"
    MASQUERADE = "masquerade"
    VOLUME = "volume"
    OLD_TOKENS = "old-tokens"
    """Tokens from before a change are still valid. Only the guard of a change runs this check."""
    MEMORY = "memory"
    """A control plane node is not about to evict pods. Only the guard of a change runs this check."""


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    NOT_APPLICABLE = "not applicable"
    """A deliberate choice of the user rules the check out."""
    NOT_RUN = "not run"
    """A check that this check depends on has failed."""


REFUSED: Final = "an admission plugin or policy"
"""Cause of a check that is not applicable because its objects were refused or changed."""


@dataclass(frozen=True)
class Advice:
    cause: str
    next_step: str
    """Instruction for the user. It may contain `{node}`."""


@dataclass(frozen=True)
class Result:
    check: Check
    node: str
    """Name of the Node, or an empty string if the result concerns no single Node."""
    outcome: Outcome
    detail: str = ""
    cause: str = ""
    next_step: str = ""

    @property
    def is_refused(self) -> bool:
        return self.cause == REFUSED

    @property
    def is_regression(self) -> bool:
        """Whether this result stops a change, if the check passed before the change."""
        return self.outcome is Outcome.FAILED or self.is_refused

    def describe(self) -> str:
        place = f" on {self.node}" if self.node else ""
        return f"the check `{self.check}` failed{place}: {self.detail.rstrip('.')}. Likely cause: {self.cause}"


_SYSTEM_PODS: Final = "`kubectl get pods --namespace kube-system --output wide`"
_KUBELET: Final = Advice(
    "the API server cannot reach port 10250 of the kubelet, does not trust its certificate, or the kubelet refuses",
    "Check the firewall of {node}, its kubelet settings, and `kubectl get csr` for a pending certificate",
)
ADVICE: Final[Mapping[Check, Advice]] = {
    Check.PODS: Advice(
        "the node's kubelet, container runtime or network plugin cannot start pods",
        "Run `kubectl describe node {node}`, and read the kubelet's log",
    ),
    Check.LOGS: _KUBELET,
    Check.EXEC: _KUBELET,
    Check.NETWORK: Advice(
        "a firewall drops forwarded or tunnelled packets, IP forwarding is off, or a route is missing",
        "On {node}, allow input and forwarding for the pod range, and check `ip route`",
    ),
    Check.FULL_PACKETS: Advice(
        "the pods' MTU is larger than the network between the nodes can carry",
        "Compare the MTU of the interfaces of {node} with that of the other nodes and of the switches",
    ),
    Check.SERVICES: Advice(
        "kube-proxy is not working, the module br_netfilter is missing, or a firewall drops forwarded packets",
        "Read the log of kube-proxy on {node}, and check `sysctl net.bridge.bridge-nf-call-iptables` there",
    ),
    Check.DNS: Advice(
        "the cluster's DNS pods are down or unreachable, or the kubelet gives pods a wrong DNS address or domain",
        f"Check the DNS pods in {_SYSTEM_PODS}, and the kubelet settings of {{node}}",
    ),
    Check.API: Advice(
        "the API server's certificate or token settings are wrong, or a firewall keeps pods from the API server",
        "Check the API server's flags, and that the firewalls let the pods of {node} reach its port",
    ),
    Check.POLICY: Advice(
        "the program that enforces NetworkPolicies is not running, or the kernel lacks br_netfilter or a queue module"
        " (nfnetlink_queue, nft_queue, xt_NFQUEUE)",
        f"Check its pod on {{node}} in {_SYSTEM_PODS}",
    ),
    Check.MASQUERADE: Advice(
        "the node's NAT rule is missing, or a firewall drops forwarded packets",
        "On {node}, check `nft list table ip kube-ha`, and allow forwarding for the pod range",
    ),
    Check.VOLUME: Advice(
        "the provisioner of the default StorageClass, or a volume controller, is not working",
        f"Check the provisioner in {_SYSTEM_PODS}, and read its log",
    ),
    Check.OLD_TOKENS: Advice(
        "the API server no longer accepts the issuer, the audience or the key of the tokens that running pods have",
        "Check the API server's flags for service accounts",
    ),
    Check.MEMORY: Advice(
        "a component needs more memory than before, more memory is reserved, or the machine is smaller",
        "Run `kubectl top pods --all-namespaces`, then change the setting or use larger machines",
    ),
}

NO_POD: Final = Advice(
    "an admission plugin or webhook is broken, or the controller manager does not run all default controllers",
    "Check the admission webhooks, and read the controller manager's log",
)
NO_SCHEDULER: Final = Advice(
    "no scheduler is running, or none has a profile named default-scheduler",
    "Check the scheduler's configuration, and read its log",
)
NO_ROOM: Final = Advice("the node is full or unhealthy", "Run `kubectl describe node {node}`")
NO_IMAGE: Final = Advice(
    "the node cannot pull from the registry",
    "Check the internet access of {node}, or pass `--image` with a Python image in your own registry",
)


def failed(check: Check, node: str, detail: str, advice: Advice | None = None) -> Result:
    advice = advice or ADVICE[check]
    return Result(check, node, Outcome.FAILED, detail, advice.cause, advice.next_step.format(node=node or "the node"))


def passed_checks(results: Iterable[Result], node: str) -> frozenset[Check]:
    """Return the checks that passed on a Node, and those that passed for the cluster as a whole."""
    return frozenset(
        result.check for result in results if result.outcome is Outcome.PASSED and result.node in (node, "")
    )


def regressions(before: Iterable[Result], after: Iterable[Result]) -> list[Result]:
    """Return the failures of checks that passed before. A new Node is compared with the cluster as it was."""
    outcomes = {(result.check, result.node): result.outcome for result in before}
    working = {check for (check, _), outcome in outcomes.items() if outcome is Outcome.PASSED}
    return [
        result
        for result in after
        if result.is_regression
        and result.check in working
        and outcomes.get((result.check, result.node), Outcome.PASSED) is Outcome.PASSED
    ]
