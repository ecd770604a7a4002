"""A mock of the AWS Application Load Balancer in front of real control plane nodes, one of which is killed."""

from collections.abc import Iterator
from typing import Final

import pytest
import yaml

from kube_ha.node.base.machine import Peer
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.agent.processes import eventually
from tests.support.machines.application_balancer import balancing
from tests.support.machines.stack import Stack
from tests.support.machines.steady_writer import CONFIG_MAPS, api, writing

pytestmark = pytest.mark.timeout(900)

NAME: Final = "pipeline"


@pytest.fixture
def token(stack: Stack) -> Iterator[str]:
    """Yield the token of a service account that may write ConfigMaps."""
    stack.kubectl("create", "serviceaccount", NAME)
    stack.kubectl("create", "role", NAME, "--verb=create,list", "--resource=configmaps")
    stack.kubectl("create", "rolebinding", NAME, f"--role={NAME}", f"--serviceaccount=default:{NAME}")
    yield stack.kubectl("create", "token", NAME).strip()
    stack.kubectl("delete", "serviceaccount,role,rolebinding", NAME)


def test_alb_passes_tokens_drops_client_certificates_and_removes_a_killed_node(stack: Stack, token: str) -> None:
    view, machines = stack.view(), stack.machines()
    nodes = [Peer(name=member.name, zone=member.zone, address=machines[member.name].address) for member in view.members]
    lost = next(node.name for node in nodes if node.name != view.leader)
    administrator = yaml.safe_load(stack.kubeconfig.read_text())["users"][0]["user"]
    with balancing(nodes, API_PORT) as front:
        api(stack.kubeconfig).call("GET", CONFIG_MAPS, timeout=10)
        with pytest.raises(ApiError, match=r": 401|system:anonymous"):
            api(front.kubeconfig(administrator)).call("GET", CONFIG_MAPS, timeout=10)
        access = front.kubeconfig({"token": token})
        api(access).call("GET", CONFIG_MAPS, timeout=10)

        with writing(stack, access):
            stack.injector.cut(lost, "silent")
            stack.injector.kill(lost)
            eventually(lambda: lost not in front.up(), f"{lost} is left out")
