"""Tests of the check for the AWS free plan, which allows only a few instance types."""

from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock, patch

import pytest
from botocore.exceptions import ClientError, EndpointConnectionError

from kube_ha.cli.clouds.aws import check, quotas
from kube_ha.operations.base.finding import Kind
from kube_ha.operations.clouds.aws.session import Aws
from tests.support.cli.aws.fixtures import replace_client
from tests.support.cli.engines import finding_texts
from tests.support.program.stacks import settings_of

FREE = {"accountPlanType": "FREE", "accountPlanStatus": "ACTIVE"}


def problems(aws: Aws, plan: dict[str, str] | Exception, **changes: Any) -> list[str]:
    """Return the problems of `dev-aws` when the plan API returns or raises `plan`. The emulator lacks this API."""
    replace_client(aws, "freetier", SimpleNamespace(get_account_plan_state=Mock(side_effect=[plan])))
    with patch.object(quotas, "findings", lambda *_: ()):
        return finding_texts(check.findings("dev-aws", settings_of("dev-aws", **changes), {}), Kind.PROBLEM)


def test_type_outside_the_free_plan_is_reported_with_both_fixes(aws: Aws) -> None:
    (line,) = problems(aws, FREE)
    assert line.startswith("the account is on the AWS free plan, which does not allow t3a.medium. ")
    assert "`aws freetier upgrade-account-plan --account-plan-type PAID`" in line
    assert "set kube-ha:machines.masterType to one of c7i-flex.large, m7i-flex.large" in line
    assert "t3.micro" not in line, "too small for any node"


def test_type_in_the_free_plan_is_accepted(aws: Aws) -> None:
    assert not problems(aws, FREE, machines={"masterType": "m7i-flex.large"})


@pytest.mark.parametrize(
    "plan",
    [
        {**FREE, "accountPlanType": "PAID"},
        ClientError({"Error": {"Code": "ResourceNotFoundException"}}, "GetAccountPlanState"),
        ClientError({"Error": {"Code": "AccessDeniedException"}}, "GetAccountPlanState"),
        EndpointConnectionError(endpoint_url="https://example.invalid"),
    ],
    ids=["paid", "none", "denied", "unreachable"],
)
def test_paid_or_unknown_plan_is_not_a_problem(aws: Aws, plan: dict[str, str] | Exception) -> None:
    assert not problems(aws, plan)
