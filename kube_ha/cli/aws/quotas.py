"""An AWS account's quotas, their use by others, and a stack's demand."""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.cli.aws.session import Aws
from kube_ha.cli.finding import Finding, note, problem
from kube_ha.components.aws.needs import Needs
from kube_ha.components.aws.policies import CLUSTER_TAG

STANDARD: Final = re.compile(r"(a|c|d|h|i|im|is|m|r|t|z)\d")
"""How the types begin that AWS counts together: families A, C, D, H, I, M, R, T and Z."""


@dataclass(frozen=True)
class Account:
    """The usage beside a stack: its own resources are known by their tag, and not counted twice."""

    aws: Aws
    stack: str

    def others(self, service: str, operation: str, found_in: str, **asked: Any) -> list[dict[str, Any]]:
        """Things of an account that are not the stack's."""
        client = self.aws.client(service)
        pages = client.get_paginator(operation).paginate(**asked) if client.can_paginate(operation) else None
        answers = pages or [getattr(client, operation)(**asked)]
        own = {"Key": CLUSTER_TAG, "Value": self.stack}
        return [one for answer in answers for one in answer[found_in] if own not in one.get("Tags", [])]

    def processors(self, types: Collection[str]) -> Mapping[str, int]:
        """Type → its vCPUs, of those that the quota is about."""
        counted = sorted(kind for kind in types if STANDARD.match(kind))
        if not counted:
            return {}
        # Asked for by its name, a type that is not there would be an error.
        wanted = [{"Name": "instance-type", "Values": counted}]
        found = self.aws.listed("ec2", "describe_instance_types", "InstanceTypes", Filters=wanted)
        return {one["InstanceType"]: one["VCpuInfo"]["DefaultVCpus"] for one in found}


Amount = tuple[int, int]
"""How much the stack takes, and how much others have."""


def machines(account: Account, needs: Needs) -> Amount:
    """In vCPUs."""
    return processors(account, needs.machines, spot=False)


def spot_machines(account: Account, needs: Needs) -> Amount:
    """In vCPUs."""
    return processors(account, needs.spot, spot=True)


def processors(account: Account, wanted: Mapping[str, int], *, spot: bool) -> Amount:
    """Of on-demand or of spot instances: each have a quota of their own."""
    living = [{"Name": "instance-state-name", "Values": ["pending", "running"]}]
    reservations = account.others("ec2", "describe_instances", "Reservations", Filters=living)
    own = {"Key": CLUSTER_TAG, "Value": account.stack}
    instances = [one for reservation in reservations for one in reservation["Instances"]]
    others = Counter(
        one["InstanceType"]
        for one in instances
        if own not in one.get("Tags", []) and ("InstanceLifecycle" in one) is spot
    )
    each = account.processors(wanted.keys() | others.keys())

    def total(counted: Mapping[str, int]) -> int:
        return sum(each.get(kind, 0) * count for kind, count in counted.items())

    return total(wanted), total(others)


def addresses(account: Account, needs: Needs) -> Amount:
    return needs.gateways, len(account.others("ec2", "describe_addresses", "Addresses"))


def networks(account: Account, needs: Needs) -> Amount:
    return needs.networks, len(account.others("ec2", "describe_vpcs", "Vpcs"))


def gateways(account: Account, needs: Needs) -> Amount:
    """In the fullest of the stack's zones."""
    states = [{"Name": "state", "Values": ["pending", "available"]}]
    others = account.others("ec2", "describe_nat_gateways", "NatGateways", Filters=states)
    zones = {one["SubnetId"]: one["AvailabilityZone"] for one in account.others("ec2", "describe_subnets", "Subnets")}
    used = Counter(zones.get(one["SubnetId"], "") for one in others)
    return min(needs.gateways, 1), max(used[zone] for zone in needs.zones)


@dataclass(frozen=True)
class Quota:
    """One of Service Quotas'."""

    service: str
    code: str
    what: str
    amount: Callable[[Account, Needs], Amount]
    default: int = 5
    """Of a new account."""

    def page(self, region: str) -> str:
        """The page for requesting more."""
        return f"https://{region}.console.aws.amazon.com/servicequotas/home/services/{self.service}/quotas/{self.code}"


MACHINES: Final = (Quota("ec2", "L-1216C47A", "vCPUs of running on-demand machines", machines),)
QUOTAS: Final = (
    *MACHINES,
    Quota("ec2", "L-34B43A08", "vCPUs of running spot machines", spot_machines),
    Quota("ec2", "L-0263D0A3", "Elastic IP addresses", addresses),
    Quota("vpc", "L-F678F1CE", "VPCs", networks),
    Quota("vpc", "L-FE5A380F", "NAT gateways in a zone", gateways),
)


def findings(aws: Aws, stack: str, needs: Needs, quotas: Sequence[Quota] = QUOTAS) -> Iterator[Finding]:
    """Quotas without room for the stack; one that may not be read is a note."""
    account = Account(aws, stack)
    for quota in quotas:
        page = quota.page(aws.region)
        try:
            wanted, others = quota.amount(account, needs)
        except ClientError as error:
            yield note(f"{quota.what}: not counted ({refusal(error)}); the quota is at {page}")
            continue
        total = wanted + others
        limit, unread = limit_of(aws, quota)
        if not wanted or total <= limit:
            continue
        short = f"{quota.what}: the stack takes {wanted}, others have {others}"
        if unread:
            yield note(f"{short}, a new account may have {limit}; this one's quota cannot be read ({unread}): {page}")
        else:
            yield problem(f"{short}, and the quota is {limit}; ask for {total} or more at {page}")


def limit_of(aws: Aws, quota: Quota) -> tuple[int, str]:
    """An account's quota; or that of a new account, and why it could not be read."""
    client, asked = aws.client("service-quotas"), {"ServiceCode": quota.service, "QuotaCode": quota.code}
    try:
        try:
            found = client.get_service_quota(**asked)
        except client.exceptions.NoSuchResourceException:
            # Nobody ever asked for more.
            found = client.get_aws_default_service_quota(**asked)
    except ClientError as error:
        return quota.default, refusal(error)
    return int(found["Quota"]["Value"]), ""


def refusal(error: ClientError) -> str:
    """The refused call and its error: `GetServiceQuota: AccessDeniedException`."""
    return f"{error.operation_name}: {error.response.get('Error', {}).get('Code', 'refused')}"
