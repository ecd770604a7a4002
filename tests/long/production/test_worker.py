"""A worker joins with the user data from `make worker`, runs pods, and leaves no route behind.

The user data for AWS also boots here, with mocks of the two commands that call AWS.
"""

import json

import pytest

from kube_ha.local.clients.client import Client
from kube_ha.local.linux.commands import run
from kube_ha.node.network import failover
from kube_ha.node.network.api_failover import KNOWN
from kube_ha.node.workers.specification import CERTIFICATE
from tests.support.machines import aws_worker, pods, worker
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.worker import READY_SECONDS

pytestmark = pytest.mark.timeout(900)

ROUTE_SECONDS = 60


def test_worker_joins_resolves_services_and_leaves_no_route_behind(stack: Stack) -> None:
    with worker.joined(stack, worker.printed_user_data(stack)) as name:
        worker.await_ready(stack, name)
        cidr = stack.kubectl("get", "node", name, "--output=jsonpath={.spec.podCIDR}")
        address = stack.machines()[name].address
        eventually(lambda: routes(stack).get(cidr) == address, lambda: routes(stack), ROUTE_SECONDS)
        stack.kubectl("run", "asking", "--image=none", "--overrides", json.dumps(pods.python(name, CLIENT_SCRIPT)))
        try:
            eventually(
                lambda: "ok" in stack.kubectl("logs", "asking", "--ignore-errors"),
                lambda: stack.kubectl("logs", "asking", "--ignore-errors") + stack.kubectl("describe", "pod", "asking"),
                READY_SECONDS,
            )
        finally:
            stack.kubectl("delete", "pod", "asking", "--grace-period=0", "--force")
        eventually(lambda: KNOWN in journal(stack, name), lambda: journal(stack, name), ROUTE_SECONDS)
        refused = stack.injector.run(name, "curl", "-s", f"http://169.254.169.254/v1/buckets/{stack.name}/objects")
        assert "is a worker" in refused
        stack.kubectl("delete", "node", name)
        eventually(lambda: cidr not in routes(stack), lambda: routes(stack), ROUTE_SECONDS)


def test_killed_worker_rejoins_under_the_same_name(stack: Stack) -> None:
    """The first attempts to join are refused, because the previous machine's Node is still Ready."""
    with worker.joined(stack, worker.printed_user_data(stack)) as name:
        worker.await_ready(stack, name)
        Client().send_order(stack.name, name, "kill")
        eventually(lambda: stack.machines()[name].incarnation == 2, lambda: stack.machines()[name], READY_SECONDS)
        joined = ("test", "-e", CERTIFICATE)
        eventually(lambda: stack.injector.run(name, *joined) == "", lambda: stack.console(name)[-4000:], READY_SECONDS)
        worker.await_ready(stack, name)


def test_aws_worker_joins_and_waits_for_the_cloud_controller_manager(
    stack: Stack,
) -> None:
    with worker.joined(stack, aws_worker.user_data(stack)) as name:
        worker.await_ready(stack, name)
        spec = json.loads(stack.kubectl("get", "node", name, "--output=jsonpath={.spec}"))
    assert spec["providerID"] == aws_worker.PROVIDER_ID
    assert "node.cloudprovider.kubernetes.io/uninitialized" in {taint["key"] for taint in spec["taints"]}


def test_unknown_zone_is_refused_with_the_list_of_valid_zones(stack: Stack) -> None:
    result = stack.make("worker", "ZONE=nowhere", fails=True)
    assert "'nowhere' is not a zone of this stack. Expected one of zone-a, zone-b, zone-c" in result.output


def journal(stack: Stack, name: str) -> str:
    """Return the journal of the machine's API failover service."""
    return stack.injector.run(name, "journalctl", f"--unit={failover.UNIT}", "--no-pager")


def routes(stack: Stack) -> dict[str, str]:
    """Return the gateway for each destination in the stack's router."""
    entries = json.loads(run("ip", "-n", f"kha-{stack.name}.router", "-json", "-4", "route", "show"))
    return {entry["dst"]: entry["gateway"] for entry in entries if "gateway" in entry}


# The script uses the full Service name. CoreDNS and the API server both run on other machines.
CLIENT_SCRIPT = """\
import ssl, sys, urllib.request
url = "https://kubernetes.default.svc.cluster.local/livez"
context = ssl.create_default_context(cafile="/var/run/secrets/kubernetes.io/serviceaccount/ca.crt")
print(urllib.request.urlopen(url, timeout=5, context=context).read().decode())
"""
