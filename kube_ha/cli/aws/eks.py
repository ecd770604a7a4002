"""EKS' requirements of a region, an account and this desk, beside those of every stack on AWS."""

import shutil
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.cli.aws import quotas
from kube_ha.cli.aws.session import Aws
from kube_ha.cli.finding import Finding, Kind, all_of, fact, note, problem
from kube_ha.components.aws import prices
from kube_ha.components.aws.managed.levers import LEVERS
from kube_ha.components.aws.needs import Needs
from kube_ha.settings.stack import NAMESPACE, Settings

WITHOUT_EKS: Final = frozenset({"use1-az3", "usw1-az2", "cac1-az3"})
"""Ids of zones in which EKS takes no subnet of a control plane; which letter they have is each account's own."""

EXTENDED: Final = "EXTENDED_SUPPORT"

CLI: Final = "https://docs.aws.amazon.com/cli/latest/userguide/getting-started-install.html"


def findings(aws: Aws, stack: str, settings: Settings, needs: Needs) -> Iterator[Finding]:
    """In the order in which they are said."""
    if shutil.which("aws") is None:
        yield problem(f"kubectl gets its token for EKS from the `aws` command, which is not installed: {CLI}")
    yield from all_of({"zones without EKS": zones(aws, settings)}, ClientError, quotas.refusal)
    yield from surge(aws, stack, needs)


def zones(aws: Aws, settings: Settings) -> Iterator[Finding]:
    """Those of the stack that EKS does not use."""
    found = aws.client("ec2").describe_availability_zones()["AvailabilityZones"]
    having = [one["ZoneName"] for one in found if one["ZoneId"] not in WITHOUT_EKS]
    if lacking := [zone for zone in settings.topology.zones if zone not in having]:
        yield problem(
            f"EKS uses no {', '.join(lacking)} of this account; set {NAMESPACE}:zones to some of {', '.join(having)}"
        )


def surge(aws: Aws, stack: str, needs: Needs) -> Iterator[Finding]:
    """Before EKS replaces the first node, it starts up to two new ones in each zone."""
    more = 2 * len(needs.zones)
    updating = replace(needs, machines={kind: count + more for kind, count in needs.machines.items()})
    for found in quotas.findings(aws, stack, updating, quotas.MACHINES):
        if found.kind is Kind.PROBLEM:
            yield note(f"while nodes are updated, up to {more} more run for some minutes; {found.text}")


def version(aws: Aws, settings: Settings) -> tuple[Finding, bool]:
    """The findings on the Kubernetes version, and whether it costs extra as an old one."""
    try:
        offered = aws.client("eks").describe_cluster_versions()["clusterVersions"]
    except ClientError as error:
        return note(f"versions of Kubernetes: not checked ({quotas.refusal(error)})"), False
    wanted = settings.managed_version
    fitting = [one for one in offered if (one["clusterVersion"] == wanted if wanted else one["defaultVersion"])]
    if not fitting:
        names = ", ".join(sorted(one["clusterVersion"] for one in offered))
        setting = f"{NAMESPACE}:kubernetesVersion"
        said = f"EKS has no Kubernetes {wanted} in {aws.region}; set {setting} to one of {names}, or leave it out"
        return problem(said), False
    found = fitting[0]
    return of_version(found, settings), found["versionStatus"] == EXTENDED


def of_version(found: dict[str, Any], settings: Settings) -> Finding:
    """Until when it costs no more than others, and what comes then."""
    name, end = found["clusterVersion"], found["endOfStandardSupportDate"]
    more = f"US$ {prices.EKS_EXTENDED_HOUR * prices.HOURS:,.0f} a month more"
    stays = LEVERS[settings.scenario].support == "EXTENDED"
    if found["versionStatus"] == EXTENDED:
        last = found["endOfExtendedSupportDate"]
        return note(f"Kubernetes {name} has had its standard support: it costs {more}, until {last:%d %B %Y}")
    then = f"it costs {more}" if stays else "EKS upgrades it by itself"
    return fact(f"Kubernetes {name}, in standard support until {end:%d %B %Y}; from then on {then}")
