"""Checks whether the AWS service quotas have room for a stack, given the account's other resources."""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.components.aws.needs import Requirements
from kube_ha.components.aws.policies import CLUSTER_TAG
from kube_ha.operations.base.finding import Finding, note, problem
from kube_ha.operations.clouds.aws.session import Aws

STANDARD: Final = re.compile(r"(a|c|d|h|i|im|is|m|r|t|z)\d")
"""Instance types that share the "Standard" vCPU quota: families A, C, D, H, I, M, R, T and Z."""


@dataclass(frozen=True)
class Account:
    """Looks up the resources in an AWS account that do not belong to the stack, for quota checks.

    The stack's own resources are excluded by tag, so that they are not counted twice.
    """

    aws: Aws
    stack: str

    def other_resources(self, service: str, operation: str, result_key: str, **request: Any) -> list[dict[str, Any]]:
        client = self.aws.client(service)
        pages = client.get_paginator(operation).paginate(**request) if client.can_paginate(operation) else None
        responses = pages or [getattr(client, operation)(**request)]
        cluster_tag = {"Key": CLUSTER_TAG, "Value": self.stack}
        return [
            entry
            for response in responses
            for entry in response[result_key]
            if cluster_tag not in entry.get("Tags", [])
        ]

    def vcpus_by_type(self, types: Collection[str]) -> Mapping[str, int]:
        counted = sorted(kind for kind in types if STANDARD.match(kind))
        if not counted:
            return {}
        # Use a filter, because requesting an unknown type by name is an error.
        filters = [{"Name": "instance-type", "Values": counted}]
        described = self.aws.list_all("ec2", "describe_instance_types", "InstanceTypes", Filters=filters)
        return {entry["InstanceType"]: entry["VCpuInfo"]["DefaultVCpus"] for entry in described}


Amount = tuple[int, int]
"""Two amounts for one quota: how much the stack needs, and how much the account's other resources use."""


def on_demand_vcpus(account: Account, needs: Requirements) -> Amount:
    return count_vcpus(account, needs.machines, spot=False)


def spot_vcpus(account: Account, needs: Requirements) -> Amount:
    return count_vcpus(account, needs.spot, spot=True)


def count_vcpus(account: Account, needed: Mapping[str, int], *, spot: bool) -> Amount:
    """Return the vCPUs that the stack needs and the vCPUs that other instances use.

    `spot` selects spot or on-demand instances, which have separate quotas.
    """
    filters = [{"Name": "instance-state-name", "Values": ["pending", "running"]}]
    reservations = account.other_resources("ec2", "describe_instances", "Reservations", Filters=filters)
    cluster_tag = {"Key": CLUSTER_TAG, "Value": account.stack}
    instances = [entry for reservation in reservations for entry in reservation["Instances"]]
    others = Counter(
        entry["InstanceType"]
        for entry in instances
        if cluster_tag not in entry.get("Tags", []) and ("InstanceLifecycle" in entry) is spot
    )
    vcpus = account.vcpus_by_type(needed.keys() | others.keys())

    def total(counted: Mapping[str, int]) -> int:
        return sum(vcpus.get(kind, 0) * count for kind, count in counted.items())

    return total(needed), total(others)


def addresses(account: Account, needs: Requirements) -> Amount:
    return needs.gateways, len(account.other_resources("ec2", "describe_addresses", "Addresses"))


def networks(account: Account, needs: Requirements) -> Amount:
    return needs.networks, len(account.other_resources("ec2", "describe_vpcs", "Vpcs"))


def gateways(account: Account, needs: Requirements) -> Amount:
    """Return the needed and the used amount of the quota "NAT gateways per zone".

    The used amount counts only gateways outside the stack. It is taken from the stack's zone with the most such
    gateways.
    """
    states = [{"Name": "state", "Values": ["pending", "available"]}]
    others = account.other_resources("ec2", "describe_nat_gateways", "NatGateways", Filters=states)
    zones = {
        entry["SubnetId"]: entry["AvailabilityZone"]
        for entry in account.other_resources("ec2", "describe_subnets", "Subnets")
    }
    used = Counter(zones.get(entry["SubnetId"], "") for entry in others)
    return min(needs.gateways, 1), max(used[zone] for zone in needs.zones)


@dataclass(frozen=True)
class Quota:
    service: str
    code: str
    label: str
    amount: Callable[[Account, Requirements], Amount]
    default: int = 5
    """Default quota of a new account."""

    def page(self, region: str) -> str:
        return f"https://{region}.console.aws.amazon.com/servicequotas/home/services/{self.service}/quotas/{self.code}"


MACHINES: Final = (Quota("ec2", "L-1216C47A", "vCPUs of running on-demand instances", on_demand_vcpus),)
QUOTAS: Final = (
    *MACHINES,
    Quota("ec2", "L-34B43A08", "vCPUs of running spot instances", spot_vcpus),
    Quota("ec2", "L-0263D0A3", "Elastic IP addresses", addresses),
    Quota("vpc", "L-F678F1CE", "VPCs", networks),
    Quota("vpc", "L-FE5A380F", "NAT gateways per zone", gateways),
)


def routes(count: int) -> Quota:
    """Return the quota for route tables that need `count` routes each."""
    return Quota("vpc", "L-93826ACB", "routes per route table", lambda *_: (count, 0), default=500)


def findings(aws: Aws, stack: str, needs: Requirements, quotas: Sequence[Quota] = QUOTAS) -> Iterator[Finding]:
    """Report quotas that are too low for the stack. If a quota cannot be read, report a warning instead of an error."""
    account = Account(aws, stack)
    for quota in quotas:
        page = quota.page(aws.region)
        try:
            needed, others = quota.amount(account, needs)
        except ClientError as error:
            yield note(
                f"could not check the quota for {quota.label} ({describe_error(error)}). Check it yourself at {page}"
            )
            continue
        total = needed + others
        limit, read_error = limit_of(aws, quota)
        if not needed or total <= limit:
            continue
        usage = f"{quota.label}: the stack needs {needed}, other resources use {others}"
        if read_error:
            yield note(
                f"{usage}, and the default quota is only {limit}. kube-ha could not read this account's"
                f" actual quota ({read_error}). Check it at {page}"
            )
        else:
            yield problem(f"{usage}, and the quota is {limit}. Request a quota of at least {total} at {page}")


def limit_of(aws: Aws, quota: Quota) -> tuple[int, str]:
    """Return the account's limit for a quota, and an error text that is empty on success.

    If the limit cannot be read, the returned limit is the default for new accounts.
    """
    client, request = aws.client("service-quotas"), {"ServiceCode": quota.service, "QuotaCode": quota.code}
    try:
        try:
            response = client.get_service_quota(**request)
        except client.exceptions.NoSuchResourceException:
            # The account has never requested an increase.
            response = client.get_aws_default_service_quota(**request)
    except ClientError as error:
        return quota.default, describe_error(error)
    return int(response["Quota"]["Value"]), ""


def describe_error(error: ClientError) -> str:
    return f"{error.operation_name}: {error.response.get('Error', {}).get('Code', 'refused')}"
