"""A worker joins with what `make worker` prints and `kubeadm join`; its pods reach and are reached; gone is gone.

What it prints on AWS boots here too, with stand-ins for the two commands that ask AWS.
"""

import json

import pytest

from kube_ha.local.provider.client import Client
from kube_ha.local.provider.commands import run
from kube_ha.node.boot.worker import CERTIFICATE
from kube_ha.node.kubernetes import failover
from kube_ha.node.kubernetes.api_failover import KNOWN
from tests.support.machines import aws_worker, pods, worker
from tests.support.machines.stack import Stack, eventually

pytestmark = pytest.mark.timeout(900)

READY_SECONDS = 180
ROUTE_SECONDS = 60


def test_a_worker_joins_runs_pods_that_find_services_by_name_and_leaves_nothing(stack: Stack) -> None:
    with worker.joined(stack, worker.printed(stack)) as name:
        eventually(lambda: is_ready(stack, name), lambda: stack.console(name)[-4000:], READY_SECONDS)
        cidr = stack.kubectl("get", "node", name, "--output=jsonpath={.spec.podCIDR}")
        address = stack.machines()[name].address
        eventually(lambda: routes(stack).get(cidr) == address, lambda: routes(stack), ROUTE_SECONDS)
        stack.kubectl("run", "asking", "--image=none", "--overrides", json.dumps(pods.python(name, ASK)))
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


def test_a_worker_that_dies_joins_again_under_its_name(stack: Stack) -> None:
    """Its first tries are refused: the cluster takes the Node of the machine before for Ready."""
    with worker.joined(stack, worker.printed(stack)) as name:
        eventually(lambda: is_ready(stack, name), lambda: stack.console(name)[-4000:], READY_SECONDS)
        Client().send_order(stack.name, name, "kill")
        eventually(lambda: stack.machines()[name].incarnation == 2, lambda: stack.machines()[name], READY_SECONDS)
        joined = ("test", "-e", CERTIFICATE)
        eventually(lambda: stack.injector.run(name, *joined) == "", lambda: stack.console(name)[-4000:], READY_SECONDS)
        eventually(lambda: is_ready(stack, name), lambda: stack.console(name)[-4000:], READY_SECONDS)


def test_a_worker_of_aws_fetches_binaries_and_token_joins_and_waits_for_the_clouds_controller_manager(
    stack: Stack,
) -> None:
    with worker.joined(stack, aws_worker.user_data(stack)) as name:
        eventually(lambda: is_ready(stack, name), lambda: stack.console(name)[-4000:], READY_SECONDS)
        spec = json.loads(stack.kubectl("get", "node", name, "--output=jsonpath={.spec}"))
    assert spec["providerID"] == aws_worker.PROVIDER_ID
    assert "node.cloudprovider.kubernetes.io/uninitialized" in {taint["key"] for taint in spec["taints"]}


def test_the_user_data_of_a_zone_that_is_none_is_refused_with_those_that_are(stack: Stack) -> None:
    ran = stack.make("worker", "ZONE=nowhere", fails=True)
    assert "'nowhere' is no zone of the stack; its zones: zone-a, zone-b, zone-c" in ran.output


def is_ready(stack: Stack, name: str) -> bool:
    """Whether the Node is there and Ready."""
    return " Ready " in stack.kubectl("get", "node", name, "--ignore-not-found")


def journal(stack: Stack, name: str) -> str:
    """What the program says there that looks after clients of the API."""
    return stack.injector.run(name, "journalctl", f"--unit={failover.UNIT}", "--no-pager")


def routes(stack: Stack) -> dict[str, str]:
    """What the stack's network sends to machines."""
    entries = json.loads(run("ip", "-n", f"kha-{stack.name}.router", "-json", "-4", "route", "show"))
    return {entry["dst"]: entry["gateway"] for entry in entries if "gateway" in entry}


# By its full name: CoreDNS is on another machine, and so is the API.
ASK = """\
import ssl, sys, urllib.request
url = "https://kubernetes.default.svc.cluster.local/livez"
context = ssl.create_default_context(cafile="/var/run/secrets/kubernetes.io/serviceaccount/ca.crt")
print(urllib.request.urlopen(url, timeout=5, context=context).read().decode())
"""
