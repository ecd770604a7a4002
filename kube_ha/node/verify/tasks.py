"""Plan the tasks that each Node's client pod runs, and turn their errors into results. This module does no I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.node.base.timeouts import AGENT_PORT, API_PORT
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.verify import probe
from kube_ha.node.verify.results import Check, Outcome, Result, failed
from kube_ha.node.verify.target import Target

CHECKS: Final = (
    Check.NETWORK,
    Check.FULL_PACKETS,
    Check.SERVICES,
    Check.DNS,
    Check.API,
    Check.POLICY,
    Check.MASQUERADE,
)
"""The checks that run inside a pod."""
NEED_A_WATCH: Final = (Check.SERVICES, Check.DNS, Check.POLICY)
"""The checks that pass only after a program on the Node has seen the test's new objects."""
UNDECIDED: Final = "the API server has just started, and its clients may not have reconnected yet"
"""Error of such a check in a run that another failure has ended early."""
PEERS: Final = 3
"""Number of other Nodes that each Node's pod contacts."""


@dataclass(frozen=True)
class Site:
    """The addresses of the two running test pods of one Node. A Service's address is empty if it was refused."""

    node: str
    client: str
    """Name of the client pod."""
    client_service: str
    server: str
    server_service: str
    server_name: str
    """Name of the server's Service."""


@dataclass(frozen=True)
class Task:
    check: Check
    failure: str
    """Description of the task's failure. The pod's error follows it."""
    call: tuple[Any, ...]
    """Name of a function in `probe.TASKS`, and its arguments."""
    peer: str = ""
    """Name of the other Node that the task depends on."""


def plan(site: Site, sites: Sequence[Site], all_nodes: Sequence[nodes.Node], target: Target) -> Iterator[Task]:
    position = sites.index(site)
    peers = [*sites[position + 1 :], *sites[:position]][:PEERS]
    for peer in peers:
        failure = f"cannot reach the pod {peer.server} on {peer.node}"
        yield Task(Check.NETWORK, f"a pod {failure}", ("echo", peer.server), peer.node)
        large = ("echo", peer.server, probe.LARGE_BYTES)
        yield Task(Check.FULL_PACKETS, f"a large request {failure}", large, peer.node)
    if site.client_service and site.server_service:
        yield Task(Check.SERVICES, "a Service with a pod on this node does not answer", ("echo", site.server_service))
        yield Task(Check.SERVICES, "a pod cannot reach itself through its Service", ("echo", site.client_service))
        for peer in (peer for peer in peers if peer.server_service):
            failure = f"a Service with a pod on {peer.node} does not answer"
            yield Task(Check.SERVICES, failure, ("echo", peer.server_service), peer.node)
        new_name = ("resolve", site.server_name, site.server_service)
        yield Task(Check.DNS, "a pod cannot resolve the name of a new Service", new_name)
    yield Task(Check.DNS, f"a pod cannot resolve {probe.API_NAME}", ("resolve", probe.API_NAME))
    yield from _api_tasks(target)
    yield Task(Check.POLICY, "a NetworkPolicy does not block a port of a pod on this node", ("blocked", site.server))
    if target.own_network and (agent := _other_agent(site.node, all_nodes, {peer.node for peer in sites})):
        call = ("masqueraded", nodes.address(agent), AGENT_PORT, API_PORT)
        failure = f"a pod's connection to the machine {nodes.name(agent)} is not masqueraded"
        yield Task(Check.MASQUERADE, failure, call, nodes.name(agent))


def _api_tasks(target: Target) -> Iterator[Task]:
    for name in ("", probe.API_NAME):
        yield Task(Check.API, f"a pod cannot use the API at {name or 'its Service address'}", ("api", name))
    if target.api_server:
        full_name = [f"{probe.API_NAME}.{target.dns_domain}"] if target.dns_domain else []
        for name in ("", probe.API_NAME, "kubernetes.default", *full_name):
            failure = f"a pod cannot use this node's API server as {name or 'the Service address'}"
            yield Task(Check.API, failure, ("api", name, target.api_server, API_PORT))


def _other_agent(name: str, all_nodes: Sequence[nodes.Node], tested: Collection[str]) -> nodes.Node | None:
    """Return another control plane node. A tested Node is preferred, because its machine is known to be running."""
    candidates = (node for node in all_nodes if nodes.has_agent(node) and nodes.ready(node) and nodes.address(node))
    others = [node for node in candidates if nodes.name(node) != name]
    return max(others, key=lambda node: nodes.name(node) in tested, default=None)


def is_settled(task: Task, error: str, target: Target) -> bool:
    """Return whether another attempt at a task is pointless."""
    is_optional = task.check is Check.POLICY and not target.enforces_policies
    return not error or probe.code_of(error) == probe.NOT_APPLICABLE or is_optional


def awaits_a_watch(task: Task, error: str) -> bool:
    """Return whether a task may fail only because a program on the Node has not reconnected to the API server."""
    # Without the EndpointSlice of `api_endpoint.py`, the last API server to stop empties the `kubernetes` Service.
    uses_service = task.check is Check.API and not task.call[2:]
    return task.check in NEED_A_WATCH or (uses_service and probe.code_of(error) == probe.REFUSED)


def isolated(errors: Mapping[str, Mapping[Task, str]], check: Check) -> set[str]:
    """Return the Nodes that reach none of their peers, if other Nodes do. Failures to reach them are not blamed."""
    reached = {
        node: [not error for task, error in tasks.items() if task.check is check and task.peer]
        for node, tasks in errors.items()
    }
    cut_off = {node for node, successes in reached.items() if not any(successes)}
    return cut_off if cut_off != reached.keys() else set()


def judge(errors: Mapping[str, Mapping[Task, str]], silent: Collection[str], target: Target) -> Iterator[Result]:
    """Yield the result of each check on each Node.

    Args:
        errors: Maps each Node to the results of its tasks, which are empty after a success.
        silent: The Nodes on which no task could run. They may have gone down.
    """
    cut_off = isolated(errors, Check.NETWORK)
    blamed = dict.fromkeys(CHECKS, cut_off) | {Check.FULL_PACKETS: cut_off | isolated(errors, Check.FULL_PACKETS)}
    for node, tasks in errors.items():
        unreachable = {task.peer for task, error in tasks.items() if task.check is Check.NETWORK and error}
        for check in CHECKS:
            ignored = {*silent, *(() if node in blamed[check] else blamed[check])}
            if check in (Check.FULL_PACKETS, Check.SERVICES):
                ignored |= unreachable
            planned = {task: error for task, error in tasks.items() if task.check is check}
            counted = {task: error for task, error in planned.items() if not (error and task.peer in ignored)}
            if planned and not counted:
                yield Result(check, node, Outcome.NOT_RUN, "it needs a connection to another node")
            else:
                yield _result(check, node, counted, target)


def _result(check: Check, node: str, errors: Mapping[Task, str], target: Target) -> Result:
    if not errors:
        return Result(check, node, Outcome.NOT_APPLICABLE, _why_no_task(check, target))
    for task, error in errors.items():
        if error == UNDECIDED:
            return Result(check, node, Outcome.NOT_RUN, error)
        if probe.code_of(error) == probe.NOT_APPLICABLE:
            return Result(check, node, Outcome.NOT_APPLICABLE, str(error))
        if error and check is Check.POLICY and not target.enforces_policies:
            return Result(check, node, Outcome.NOT_APPLICABLE, "this cluster does not enforce NetworkPolicies")
        if error:
            return failed(check, node, f"{task.failure} ({error})")
    return Result(check, node, Outcome.PASSED)


def _why_no_task(check: Check, target: Target) -> str:
    if check is not Check.MASQUERADE:
        return "no other node runs a test pod"
    if not target.own_network:
        return "the cloud or your network plugin decides which traffic is masqueraded"
    return "the test needs a control plane node on another machine"
