"""Checks the stack against the AWS free plan. This plan for new accounts allows only a few instance types."""

from collections.abc import Iterator, Mapping

from botocore.exceptions import BotoCoreError, ClientError

from kube_ha.components.aws.sizes import MIN_NODE_MEMORY_MIB
from kube_ha.operations.base.finding import Finding, problem
from kube_ha.operations.clouds.aws.session import Aws
from kube_ha.settings.stack import NAMESPACE


def findings(aws: Aws, chosen: Mapping[str, str]) -> Iterator[Finding]:
    """Report instance types that the AWS free plan does not allow. `chosen` maps setting names to instance types."""
    if not is_free(aws):
        return
    filters = [{"Name": "free-tier-eligible", "Values": ["true"]}]
    eligible = aws.list_all("ec2", "describe_instance_types", "InstanceTypes", Filters=filters)
    memory = {entry["InstanceType"]: entry["MemoryInfo"]["SizeInMiB"] for entry in eligible}
    if ineligible := {setting: name for setting, name in chosen.items() if name not in memory}:
        settings = " and ".join(f"{NAMESPACE}:{setting}" for setting in ineligible)
        large = ", ".join(sorted(name for name, mib in memory.items() if mib >= MIN_NODE_MEMORY_MIB))
        yield problem(
            "the account is on the AWS free plan, which does not allow"
            f" {' or '.join(dict.fromkeys(ineligible.values()))}. Switch to the paid plan (`aws freetier"
            " upgrade-account-plan --account-plan-type PAID`)"
            + (f", or set {settings} to one of {large}" if large else "")
        )


def is_free(aws: Aws) -> bool:
    """Return whether the account is on the AWS free plan.

    Return False if the plan cannot be read. That is common: older accounts have no plan, and few IAM roles may read
    billing data.
    """
    try:
        return bool(aws.client("freetier").get_account_plan_state()["accountPlanType"] == "FREE")
    except BotoCoreError, ClientError:
        return False
