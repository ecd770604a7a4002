"""Translate a Pulumi resource to the Terraform provider that it is generated from.

pulumi-terraform-bridge derives names by rule: `subnet_id` becomes `subnetId`, a list gets a plural name, and a list
with at most one item becomes that item.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

TYPES = {
    "aws:iam/openIdConnectProvider:OpenIdConnectProvider": "aws_iam_openid_connect_provider",
    "aws:lb/loadBalancer:LoadBalancer": "aws_lb",
    "aws:s3/bucketObjectv2:BucketObjectv2": "aws_s3_object",
    "aws:s3/bucketReplicationConfig:BucketReplicationConfig": "aws_s3_bucket_replication_configuration",
    "gcp:gkebackup/backupPlan:BackupPlan": "google_gke_backup_backup_plan",
    "gcp:kms/cryptoKeyIAMMember:CryptoKeyIAMMember": "google_kms_crypto_key_iam_member",
    "gcp:projects/iAMMember:IAMMember": "google_project_iam_member",
    "gcp:projects/service:Service": "google_project_service",
    "gcp:pubsub/topicIAMMember:TopicIAMMember": "google_pubsub_topic_iam_member",
    "gcp:serviceaccount/account:Account": "google_service_account",
}
"""Resource types whose Terraform names do not follow the rules."""
NAMES = {"aws:cloudwatch/metricAlarm:MetricAlarm.name": "alarm_name"}
"""Properties whose Terraform names do not follow the rules."""

Schema = Mapping[str, Any]


class UnknownPropertyError(Exception):
    """The Terraform provider has no such property."""


def type_of(token: str, known: Mapping[str, Schema]) -> str:
    """Return the Terraform type for a Pulumi token: `aws_vpc_endpoint` for `aws:ec2/vpcEndpoint:VpcEndpoint`."""
    _, module, title = token.split(":")
    name = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", title).lower()
    owner = next(iter(known)).partition("_")[0]
    candidates = (TYPES.get(token, ""), f"{owner}_{module.partition('/')[0]}_{name}", f"{owner}_{name}", name)
    return next(candidate for candidate in candidates if candidate in known)


def block(schema: Schema, given: Mapping[str, Any], path: str) -> dict[str, Any]:
    """Translate an object's properties using its block schema.

    Raises:
        UnknownPropertyError: a property has no Terraform equivalent.
    """
    attributes, blocks = schema.get("attributes", {}), schema.get("block_types", {})
    terraform_names = {spelling: name for name in (*attributes, *blocks) for spelling in spellings(name)}
    converted = {}
    for key, value in given.items():
        where = f"{path}.{key}"
        name = NAMES.get(where) or terraform_names.get(key)
        if name is None:
            raise UnknownPropertyError(where)
        if name in blocks:
            converted[name] = [block(blocks[name]["block"], item, where) for item in listed(value)]
        else:
            converted[name] = attribute(attributes[name], value, where)
    return converted


def spellings(name: str) -> Iterator[str]:
    """Yield the possible Pulumi names of a Terraform name, in plural and singular."""
    first, *others = name.split("_")
    single = first + "".join(map(str.capitalize, others))
    yield from (f"{single}s", f"{single}es", f"{single.removesuffix('y')}ies", single)


def attribute(schema: Schema, value: Any, where: str) -> Any:
    """Convert a value to the type of a Terraform attribute."""
    if nested := schema.get("nested_type"):
        converted = [block(nested, item, where) for item in listed(value)]
        return converted[0] if nested["nesting_mode"] == "single" else converted
    match schema["type"]:
        case ["list" | "set", ["object", members]]:
            inner = {"attributes": {name: {"type": kind} for name, kind in members.items()}}
            return [{**dict.fromkeys(members), **block(inner, item, where)} for item in listed(value)]
        case ["list" | "set", _]:
            return [escaped(item) for item in listed(value)]
    return escaped(value["path"] if where.endswith(".source") else value)


def listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def escaped(value: Any) -> Any:
    """Escape text that Terraform would interpret as a template."""
    match value:
        case str():
            return value.replace("${", "$${").replace("%{", "%%{")
        case dict():
            return {name: escaped(item) for name, item in value.items()}
    return value
