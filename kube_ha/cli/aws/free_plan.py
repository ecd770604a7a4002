"""AWS's free plan, which a new account may be on: EC2 launches only a few types there, whatever the quotas say."""

from collections.abc import Iterator, Mapping

from botocore.exceptions import BotoCoreError, ClientError

from kube_ha.cli.aws.session import Aws
from kube_ha.cli.finding import Finding, problem
from kube_ha.components.aws.sizes import LEAST_NODE_MIB
from kube_ha.settings.stack import NAMESPACE


def findings(aws: Aws, chosen: Mapping[str, str]) -> Iterator[Finding]:
    """The stack's types that the plan lacks; `chosen` is setting → type. Raises `ClientError`."""
    if not is_free(aws):
        return
    wanted = [{"Name": "free-tier-eligible", "Values": ["true"]}]
    eligible = aws.listed("ec2", "describe_instance_types", "InstanceTypes", Filters=wanted)
    memory = {one["InstanceType"]: one["MemoryInfo"]["SizeInMiB"] for one in eligible}
    if refused := {setting: name for setting, name in chosen.items() if name not in memory}:
        settings = " and ".join(f"{NAMESPACE}:{setting}" for setting in refused)
        large = ", ".join(sorted(name for name, mib in memory.items() if mib >= LEAST_NODE_MIB))
        yield problem(
            f"the account is on AWS's free plan, which launches no {' and no '.join(dict.fromkeys(refused.values()))};"
            " change to the paid plan (`aws freetier upgrade-account-plan --account-plan-type PAID`)"
            + (f", or set {settings} to one of {large}" if large else "")
        )


def is_free(aws: Aws) -> bool:
    """Not where it cannot be read: older accounts have no plan, and few roles may ask about billing."""
    try:
        return bool(aws.client("freetier").get_account_plan_state()["accountPlanType"] == "FREE")
    except (BotoCoreError, ClientError):
        return False
