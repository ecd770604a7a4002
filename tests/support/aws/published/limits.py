"""Documented AWS limits that are in no schema: quotas, sizes, and rules that involve two properties."""

import json
import re
from base64 import b64decode
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from ipaddress import ip_network
from typing import Any

from tests.emulation.providers.aws.kinds import KINDS
from tests.support.aws.published.recorded_resources import RecordedResource
from tests.support.aws.published.violation import Violation
from tests.support.program.name_limits import NAME_LIMITS

DESCRIPTION = re.compile(r"[a-zA-Z0-9 ._\-:/()#,@\[\]+=&;{}!$*]{0,255}")
METADATA_KEY = re.compile(r"[0-9a-zA-Z\-_+=,.@:]{1,255}")
PROVIDER_RANGES = {
    "lb:TargetGroup": {"deregistrationDelay": (0, 3600)},
    "secretsmanager:Secret": {"recoveryWindowInDays": (7, 30)},
}
"""Ranges that the official provider accepts for properties without a schema, by type and property."""
RULES = 60
TAGS = 50
OBJECT_TAGS = 10
USER_DATA_BYTES = 16 * 1024
S3_PREFIX_LIST = 1
"""Number of rules that the S3 prefix list counts as ("AWS-managed prefix list weight")."""


def descriptions(asked: RecordedResource) -> Iterator[Violation]:
    if not asked.type.startswith(("ec2:SecurityGroup", "vpc:SecurityGroup")):
        return
    texts = {"description": asked.inputs.get("description", "")}
    texts |= {f"ingress[{n}].description": rule.get("description", "") for n, rule in enumerate(inline(asked))}
    for path, text in texts.items():
        if not DESCRIPTION.fullmatch(text):
            accepted = "up to 255 letters, digits, spaces and ._-:/()#,@[]+=&;{}!$*"
            yield Violation(asked, path, text, accepted, "EC2, IpRange.Description")


def inline(asked: RecordedResource) -> Sequence[Any]:
    """Return the inline ingress rules of a security group."""
    rules: Sequence[Any] = asked.inputs.get("ingress", [])
    return rules


def tags(asked: RecordedResource) -> Iterator[Violation]:
    most = OBJECT_TAGS if asked.type == "s3:BucketObjectv2" else TAGS
    if len(asked.tags) > most:
        yield Violation(asked, "tags", len(asked.tags), f"up to {most}", "Tagging AWS resources; S3, PutObjectTagging")


def tags_in_metadata(asked: RecordedResource) -> Iterator[Violation]:
    """Check that tag keys are valid metadata paths if tags are exposed in instance metadata."""
    if asked.inputs.get("metadataOptions", {}).get("instanceMetadataTags") != "enabled":
        return
    for given in asked.inputs["tagSpecifications"]:
        for key in given["tags"] if given["resourceType"] == "instance" else ():
            if not METADATA_KEY.fullmatch(key):
                accepted = "letters, digits and -_+=,.@:"
                yield Violation(asked, "tagSpecifications", key, accepted, "EC2 User Guide, tags in instance metadata")


def provider_ranges(asked: RecordedResource) -> Iterator[Violation]:
    for name, (least, most) in PROVIDER_RANGES.get(asked.type, {}).items():
        value = asked.inputs.get(name, least)
        if not least <= value <= most:
            yield Violation(asked, name, value, f"{least} to {most}", "the official provider's own validation")


def user_data(asked: RecordedResource) -> Iterator[Violation]:
    size = len(b64decode(asked.inputs.get("userData", "")))
    if size > USER_DATA_BYTES:
        yield Violation(asked, "userData", size, f"up to {USER_DATA_BYTES} bytes", "EC2 User Guide, user data")


def automatic_names(asked: RecordedResource) -> Iterator[Violation]:
    """Check the length and characters of names, including the suffix that Pulumi adds."""
    longest, taken = NAME_LIMITS.get(asked.token, (0, ""))
    named = KINDS[asked.token].name_property
    if longest and named:
        name = asked.inputs[named]
        if len(name) > longest or not re.fullmatch(taken, name):
            yield Violation(asked, named, name, f"up to {longest} characters that match {taken}", "the service's API")


def health_checks(asked: RecordedResource) -> Iterator[Violation]:
    check = asked.inputs.get("healthCheck", {}) if asked.type == "lb:TargetGroup" else {}
    if check and check["timeout"] >= check["interval"]:
        accepted = f"less than the interval of {check['interval']} seconds"
        yield Violation(asked, "healthCheck.timeout", check["timeout"], accepted, "ELB, CreateTargetGroup")


def alarm_periods(asked: RecordedResource) -> Iterator[Violation]:
    if asked.type == "cloudwatch:MetricAlarm" and (period := asked.inputs.get("period")):
        longest = 86_400 if period < 3600 else 604_800
        if period % 60 or period * asked.inputs["evaluationPeriods"] > longest:
            accepted = f"whole minutes, and up to {longest} seconds in all periods"
            yield Violation(asked, "period", period, accepted, "CloudWatch, PutMetricAlarm")


def lifecycle_days(asked: RecordedResource) -> Iterator[Violation]:
    for rule in asked.inputs["rules"] if asked.type == "s3:BucketLifecycleConfiguration" else ():
        days = min(rule.get("expiration", {}).get("days", 1), rule["noncurrentVersionExpiration"]["noncurrentDays"])
        if days < 1:
            yield Violation(asked, "rules", days, "a positive number of days", "S3, LifecycleExpiration")


def clusters(asked: RecordedResource) -> Iterator[Violation]:
    if asked.type != "eks:Cluster":
        return
    services = asked.inputs["kubernetesNetworkConfig"]["serviceIpv4Cidr"]
    private = [ip_network(block) for block in ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")]
    if not any(ip_network(services).subnet_of(block) for block in private):
        accepted = "a part of 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16"
        yield Violation(
            asked, "kubernetesNetworkConfig.serviceIpv4Cidr", services, accepted, "EKS, KubernetesNetworkConfigRequest"
        )
    clients = asked.inputs["vpcConfig"].get("publicAccessCidrs", [])
    for cidr in clients:
        if not ip_network(cidr).is_global and cidr != "0.0.0.0/0":
            yield Violation(asked, "vpcConfig.publicAccessCidrs", cidr, "public addresses", "EKS, cluster endpoint")
    if len(clients) > 40:
        yield Violation(asked, "vpcConfig.publicAccessCidrs", len(clients), "up to 40", "EKS service quotas")


def rules(everything: Sequence[RecordedResource]) -> Iterator[Violation]:
    """Check each security group for too many rules and for duplicates, in each direction."""
    found: dict[tuple[str, str], list[tuple[Any, ...]]] = defaultdict(list)
    groups = {}
    for asked in everything:
        if asked.type == "ec2:SecurityGroup":
            groups[asked.identity] = asked
            found[asked.identity, "ingress"] += [
                (rule["protocol"], rule["fromPort"], rule["toPort"], cidr)
                for rule in inline(asked)
                for cidr in rule["cidrBlocks"]
            ]
        elif asked.type.startswith("vpc:SecurityGroup"):
            direction = "ingress" if "Ingress" in asked.type else "egress"
            same = ("ipProtocol", "fromPort", "toPort", "cidrIpv4", "referencedSecurityGroupId", "prefixListId")
            rule = tuple(asked.inputs.get(name) for name in same)
            found[asked.inputs["securityGroupId"], direction].append(rule)
    for (group, direction), given in found.items():
        if len(given) > RULES:
            accepted = f"up to {RULES} rules, a prefix list of S3's counting {S3_PREFIX_LIST}"
            yield Violation(groups[group], direction, len(given), accepted, "Amazon VPC quotas")
        for rule, times in Counter(given).items():
            if times > 1:
                yield Violation(groups[group], direction, rule, "each rule once", "EC2, InvalidPermission.Duplicate")


def role_policies(everything: Sequence[RecordedResource]) -> Iterator[Violation]:
    """Check the total size of each role's inline policies. White space does not count."""
    sizes: Counter[str] = Counter()
    for asked in everything:
        if asked.type == "iam:RolePolicy":
            sizes[asked.inputs["role"]] += len("".join(json.dumps(json.loads(asked.inputs["policy"])).split()))
    for asked in everything:
        if asked.type == "iam:Role" and sizes[asked.identity] > 10_240:
            accepted = "up to 10240 characters in all of them"
            yield Violation(asked, "policies", sizes[asked.identity], accepted, "IAM and STS quotas")


RESOURCE_CHECKS = (
    descriptions,
    tags,
    tags_in_metadata,
    provider_ranges,
    user_data,
    automatic_names,
    health_checks,
    alarm_periods,
    lifecycle_days,
    clusters,
)
STACK_CHECKS = (rules, role_policies)


def violations(everything: Sequence[RecordedResource]) -> Iterator[Violation]:
    """Yield every violation of these limits in a stack's resources."""
    for asked in everything:
        for rule in RESOURCE_CHECKS:
            yield from rule(asked)
    for rule_of_all in STACK_CHECKS:
        yield from rule_of_all(everything)
