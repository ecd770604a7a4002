"""A resource of Pulumi's in the words of the Terraform provider that it is made from.

Pulumi's names follow from Terraform's by rule (pulumi-terraform-bridge): `subnet_id` is `subnetId`, a list is a plural,
and a list of one at most is that one.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

TYPES = {
    "aws:iam/openIdConnectProvider:OpenIdConnectProvider": "aws_iam_openid_connect_provider",
    "aws:lb/loadBalancer:LoadBalancer": "aws_lb",
    "aws:s3/bucketObjectv2:BucketObjectv2": "aws_s3_object",
    "gcp:gkebackup/backupPlan:BackupPlan": "google_gke_backup_backup_plan",
    "gcp:kms/cryptoKeyIAMMember:CryptoKeyIAMMember": "google_kms_crypto_key_iam_member",
    "gcp:projects/iAMMember:IAMMember": "google_project_iam_member",
    "gcp:projects/service:Service": "google_project_service",
    "gcp:pubsub/topicIAMMember:TopicIAMMember": "google_pubsub_topic_iam_member",
    "gcp:serviceaccount/account:Account": "google_service_account",
}
"""Types whose names do not follow."""
NAMES = {"aws:cloudwatch/metricAlarm:MetricAlarm.name": "alarm_name"}
"""Properties whose names do not."""

Schema = Mapping[str, Any]


class UnknownPropertyError(Exception):
    """The provider has no word for it."""


def type_of(token: str, known: Mapping[str, Schema]) -> str:
    """`aws:ec2/vpcEndpoint:VpcEndpoint` → `aws_vpc_endpoint`"""
    _, module, title = token.split(":")
    name = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", title).lower()
    owner = next(iter(known)).partition("_")[0]
    candidates = (TYPES.get(token, ""), f"{owner}_{module.partition('/')[0]}_{name}", f"{owner}_{name}")
    return next(one for one in candidates if one in known)


def block(schema: Schema, given: Mapping[str, Any], path: str) -> dict[str, Any]:
    """An object's properties, by the schema of its block.

    Raises:
        UnknownPropertyError: one has no counterpart.
    """
    attributes, blocks = schema.get("attributes", {}), schema.get("block_types", {})
    ours = {spelling: name for name in (*attributes, *blocks) for spelling in spellings(name)}
    made = {}
    for key, value in given.items():
        where = f"{path}.{key}"
        name = NAMES.get(where) or ours.get(key)
        if name is None:
            raise UnknownPropertyError(where)
        if name in blocks:
            made[name] = [block(blocks[name]["block"], item, where) for item in listed(value)]
        else:
            made[name] = attribute(attributes[name], value, where)
    return made


def spellings(name: str) -> Iterator[str]:
    """How Pulumi may write a name: as a plural, and as it is."""
    first, *others = name.split("_")
    single = first + "".join(map(str.capitalize, others))
    yield from (f"{single}s", f"{single}es", f"{single.removesuffix('y')}ies", single)


def attribute(schema: Schema, value: Any, where: str) -> Any:
    """A value as the attribute takes it."""
    if nested := schema.get("nested_type"):
        made = [block(nested, item, where) for item in listed(value)]
        return made[0] if nested["nesting_mode"] == "single" else made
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
    """Text that Terraform would take for a template stays text."""
    match value:
        case str():
            return value.replace("${", "$${").replace("%{", "%%{")
        case dict():
            return {name: escaped(item) for name, item in value.items()}
    return value
