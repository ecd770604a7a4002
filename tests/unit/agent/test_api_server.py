"""Why a component is not well is one line for people, not all that it lists."""

import pytest

from kube_ha.node.agent.kubernetes.api_server import describe_failed_checks

LISTED = """\
[+]ping ok
[-]poststarthook/rbac/bootstrap-roles failed: reason withheld
[+]poststarthook/start-informers ok
[-]etcd failed: reason withheld
livez check failed
"""


@pytest.mark.parametrize(
    ("status", "body", "said"),
    [
        (500, LISTED, "not well by its own checks: poststarthook/rbac/bootstrap-roles, etcd"),
        (403, '{"kind":"Status","reason":"Forbidden"}', "its own roles are not there yet"),
        (503, "<html>", "HTTP 503"),
    ],
)
def test_only_what_failed_is_said(status: int, body: str, said: str) -> None:
    assert describe_failed_checks(status, body) == said
