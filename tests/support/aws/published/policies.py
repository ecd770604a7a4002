"""Validate IAM policies against the policy grammar and the action list in cfn-lint."""

import json
from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from functools import cache
from typing import Any

from referencing import Registry
from referencing.jsonschema import DRAFT7

from tests.support.aws.published.recorded_resources import RecordedResource
from tests.support.aws.published.schemas import Validator, schema_directory
from tests.support.aws.published.violation import Violation

DOCUMENTS = {
    "iam:Role": ("assumeRolePolicy", "policy_trust", 2048),
    "iam:RolePolicy": ("policy", "policy_identity", 10_240),
    "kms:Key": ("policy", "policy_resource", 32_768),
    "s3:BucketPolicy": ("policy", "policy_resource", 20 * 1024),
}
"""Map from a resource type to its policy property, the policy's schema, and the default size limit in characters."""


@cache
def grammar(name: str) -> Any:
    """Return the validator for a kind of policy."""
    folder = schema_directory() / "other" / "iam"
    known = Registry().with_resource("policy", DRAFT7.create_resource(json.loads((folder / "policy.json").read_text())))
    return Validator(json.loads((folder / f"{name}.json").read_text()), registry=known)


@cache
def actions() -> Mapping[str, Any]:
    """Return a map from each service to its actions, in lower case."""
    file = schema_directory().parent / "AdditionalSpecs" / "Policies.json"
    return {service: known["Actions"] for service, known in json.loads(file.read_text()).items() if "Actions" in known}


def unknown(action: str) -> bool:
    """Return whether an action, or a pattern of actions, matches no known action."""
    service, _, name = action.lower().partition(":")
    return not any(fnmatchcase(known, name) for known in actions().get(service, ()))


def violations(asked: RecordedResource) -> Iterator[Violation]:
    """Yield the size, grammar and unknown-action violations in a resource's policy."""
    if asked.type not in DOCUMENTS:
        return
    name, kind, longest = DOCUMENTS[asked.type]
    document = json.loads(asked.inputs[name])
    size = len(json.dumps(document, separators=(",", ":")))
    if size > longest:
        yield Violation(asked, name, size, f"up to {longest} characters", "IAM and STS quotas; KMS; S3")
    for error in grammar(kind).iter_errors(document):
        yield Violation(asked, f"{name}{error.json_path[1:]}", error.instance, error.message, f"IAM, {kind}")
    for statement in document["Statement"]:
        given = statement.get("Action", [])
        for action in [given] if isinstance(given, str) else given:
            if unknown(action):
                yield Violation(asked, name, action, "an action of AWS", "Service Authorization Reference")
