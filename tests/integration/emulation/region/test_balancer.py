"""The emulated Network Load Balancer ends and keeps connections as AWS documents. All addresses are loopback."""

import http.client
import os
import time
from contextlib import ExitStack, closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from kube_ha.node.backup.throwaway import free_ports
from tests.emulation.runs.region import balancer
from tests.emulation.runs.region.listing import LoadBalancer
from tests.emulation.runs.region.services import Services
from tests.support.agent.processes import eventually
from tests.support.agent.servers import Quiet, serving

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="the balancer's socket is in /run")
HOST = "127.0.0.1"


class Target(Quiet, BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.send_response(503 if self.path == "/readyz" and not self.server.is_ready else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()


class Region:
    """One target behind the balancer, and the Elastic Load Balancing API that describes it."""

    def __init__(self, folder, stack):
        self.target = serving(ThreadingHTTPServer((HOST, 0), Target), stack)
        self.target.is_ready, self.is_registered, self.terminates = True, True, False
        (self.port,) = free_ports(1)
        services = stack.enter_context(closing(Services(folder)))
        load_balancer = LoadBalancer(f"arn/test-{self.port}", "test", (HOST,), ())
        listener = {"Port": self.port, "DefaultActions": [{"TargetGroupArn": "group"}]}
        self.balancer = balancer.Balancer(services, folder, self.describe, load_balancer, listener)
        stack.callback(self.balancer._socket.unlink)
        eventually(lambda: self.sync() == {"i-1": "healthy"}, "the target is healthy")

    def describe(self, service, operation, **_):
        check = {"HealthCheckIntervalSeconds": 1, "HealthyThresholdCount": 1, "UnhealthyThresholdCount": 1}
        group = {"Port": self.target.server_port, "HealthCheckPath": "/readyz", "HealthCheckProtocol": "HTTP", **check}
        attributes = {"timeout_seconds": "0", "connection_termination.enabled": str(self.terminates).lower()}
        return {
            "TargetGroups": [{**group, "Matcher": {"HttpCode": "200"}}],
            "TargetHealthDescriptions": [{"Target": {"Id": "i-1"}, "TargetHealth": {"State": "healthy"}}]
            * self.is_registered,
            "Attributes": [{"Key": f"deregistration_delay.{key}", "Value": value} for key, value in attributes.items()],
        }

    def sync(self):
        return self.balancer.sync_targets({"i-1": HOST})

    def connect(self):
        return http.client.HTTPConnection(HOST, self.port, timeout=10)


def works(connection):
    try:
        connection.request("GET", "/")
        return connection.getresponse().read() == b""
    except OSError, http.client.HTTPException:
        return False


@pytest.fixture
def region(tmp_path, monkeypatch):
    monkeypatch.setattr(balancer, "ip", lambda *_: None)
    with ExitStack() as stack:
        yield Region(tmp_path, stack)


def test_unhealthy_target_loses_its_connections(region):
    with closing(region.connect()) as kept:
        assert works(kept)
        region.target.is_ready = False
        eventually(lambda: not works(kept), "the connection is reset")


@pytest.mark.parametrize("terminates", [False, True])
def test_deregistered_target_keeps_its_connections_unless_the_group_terminates_them(region, terminates):
    with closing(region.connect()) as kept, closing(region.connect()) as new:
        assert works(kept)
        region.is_registered, region.terminates = False, terminates
        region.sync()
        region.target.is_ready = False
        # This takes longer than a health check would need to find the target unhealthy.
        time.sleep(2.5)
        assert not works(new)
        assert works(kept) is not terminates
