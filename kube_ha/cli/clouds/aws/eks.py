"""Additional account checks for EKS: zones, versions, quotas during updates, and the AWS CLI."""

import shutil
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.cli.clouds.aws import eks_patch, quotas
from kube_ha.components.aws import prices
from kube_ha.components.aws.managed.availability_settings import AVAILABILITY_SETTINGS
from kube_ha.components.aws.needs import Requirements
from kube_ha.operations.base.finding import Finding, Kind, fact, note, problem, run_checks
from kube_ha.operations.clouds.aws.session import Aws
from kube_ha.settings.stack import NAMESPACE, Settings

WITHOUT_EKS: Final = frozenset({"use1-az3", "usw1-az2", "cac1-az3"})
"""Zone IDs in which EKS does not accept control plane subnets. Zone names differ between accounts, but IDs do not."""

EXTENDED: Final = "EXTENDED_SUPPORT"

CLI: Final = "https://docs.aws.amazon.com/cli/latest/userguide/getting-started-install.html"


def findings(aws: Aws, stack: str, settings: Settings, needs: Requirements) -> Iterator[Finding]:
    if shutil.which("aws") is None:
        yield problem(
            f"the AWS CLI (`aws`) is not installed, so kubectl cannot log in to EKS. Install the AWS CLI from {CLI}"
        )
    checks = {
        "EKS support in the zones": check_zones(aws, settings),
        "the age of the node images": eks_patch.image_findings(aws, stack, datetime.now(UTC)),
    }
    yield from run_checks(checks, ClientError, quotas.describe_error)
    yield from check_surge_quota(aws, stack, needs)


def check_zones(aws: Aws, settings: Settings) -> Iterator[Finding]:
    all_zones = aws.client("ec2").describe_availability_zones()["AvailabilityZones"]
    supported = [entry["ZoneName"] for entry in all_zones if entry["ZoneId"] not in WITHOUT_EKS]
    if unsupported := [zone for zone in settings.topology.zones if zone not in supported]:
        yield problem(
            f"EKS is not available in {', '.join(unsupported)} for this account. In {NAMESPACE}:zones, use"
            f" only these zones: {', '.join(supported)}"
        )


def check_surge_quota(aws: Aws, stack: str, needs: Requirements) -> Iterator[Finding]:
    """Warn if the vCPU quota is too low for a rolling update of the nodes.

    EKS starts up to two extra nodes per zone before it replaces the first node.
    """
    extra_nodes = 2 * len(needs.zones)
    updating = replace(needs, machines={kind: count + extra_nodes for kind, count in needs.machines.items()})
    for finding in quotas.findings(aws, stack, updating, quotas.MACHINES):
        if finding.kind is Kind.PROBLEM:
            yield note(
                f"the vCPU quota is too low for a rolling update, which adds up to {extra_nodes} nodes for a few"
                f" minutes. {finding.text}"
            )


def check_version(aws: Aws, settings: Settings) -> tuple[Finding, bool]:
    """Check that EKS offers the stack's Kubernetes version.

    Return the result of the check, and whether that version is in paid extended support.
    """
    try:
        offered = aws.client("eks").describe_cluster_versions()["clusterVersions"]
    except ClientError as error:
        return note(f"could not check which Kubernetes versions EKS offers ({quotas.describe_error(error)})"), False
    requested = settings.managed_version
    matching = [
        entry for entry in offered if (entry["clusterVersion"] == requested if requested else entry["defaultVersion"])
    ]
    if not matching:
        names = ", ".join(sorted(entry["clusterVersion"] for entry in offered))
        setting = f"{NAMESPACE}:kubernetesVersion"
        message = (
            f"EKS does not offer Kubernetes {requested} in {aws.region}. Set {setting} to one of {names}, or remove"
            " the setting"
        )
        return problem(message), False
    version_info = matching[0]
    return describe_support(version_info, settings), version_info["versionStatus"] == EXTENDED


def describe_support(version_info: dict[str, Any], settings: Settings) -> Finding:
    name, end = version_info["clusterVersion"], version_info["endOfStandardSupportDate"]
    surcharge = f"an extra US$ {prices.EKS_EXTENDED_HOUR * prices.HOURS:,.0f} per month"
    uses_extended_support = AVAILABILITY_SETTINGS[settings.scenario].support == "EXTENDED"
    if version_info["versionStatus"] == EXTENDED:
        last = version_info["endOfExtendedSupportDate"]
        return note(f"Kubernetes {name} is in extended support until {last:%d %B %Y}, which costs {surcharge}")
    afterwards = f"it costs {surcharge}" if uses_extended_support else "EKS upgrades it automatically"
    return fact(f"Kubernetes {name} is in standard support until {end:%d %B %Y}. After that, {afterwards}")
