"""The HAProxy mock behaves like an Application Load Balancer, on loopback addresses."""

import json
import time
from pathlib import Path

import pytest

from kube_ha.node.base.timeouts import LOAD_BALANCER
from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.agent.processes import eventually
from tests.support.cli.api_nodes import running_api_nodes
from tests.support.machines.application_balancer import balancing
from tests.support.machines.steady_writer import api


def test_mock_drops_client_certificates_and_uses_the_aws_health_check_interval(tmp_path: Path) -> None:
    with running_api_nodes(tmp_path) as nodes, balancing(nodes.peers, nodes.port) as front:
        client = api(front.kubeconfig(json.loads(nodes.kubeconfig(front.port))["users"][0]["user"]))
        with pytest.raises(ApiError, match=": 403"):
            client.call("GET", "/version", timeout=10)
        nodes.running["master-2"].ready = False
        start = time.monotonic()
        eventually(lambda: front.up() == ["master-1", "master-3"], "master-2 is left out")
        assert time.monotonic() - start > LOAD_BALANCER["aws"].interval_seconds
        for _ in range(6):
            client.call("GET", "/readyz", timeout=10)
