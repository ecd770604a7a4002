"""metrics-server: where it runs, what it may do, and what its program takes."""

from kube_ha.node.kubernetes import metrics_server
from tests.support.rendering.fixtures import Judge, Tool
from tests.support.rendering.metrics_server import pod


def test_the_program_knows_its_flags(tool: Tool, accepted: Judge) -> None:
    (container,) = pod()["containers"]
    answer = accepted("", tool("metrics-server"), *container["args"], "--version")
    assert metrics_server.VERSION in answer.stdout
