"""The official AWS provider creates a complete stack on the emulator."""

import re
import shutil
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import pytest

from kube_ha.settings.stack import Settings
from tests.emulation.providers.aws.kinds import KINDS
from tests.emulation.runs.emulation import emulator
from tests.support.aws.published.recorded_resources import ARNS, EC2, RecordedResource, RecordingAws, record_resources
from tests.support.conda import INSTALLER
from tests.support.official.provider import OfficialProvider
from tests.support.official.terraform import block, type_of
from tests.support.program.stacks import settings_of

pytestmark = [
    pytest.mark.skipif(not shutil.which(INSTALLER), reason=f"the providers are installed by {INSTALLER}"),
]

SERVICES = (
    "autoscaling", "ec2", "elbv2", "iam", "kms", "logs", "route53", "s3", "s3control", "secretsmanager", "sns", "ssm",
    "sts",
)  # fmt: skip
NOT_EMULATED = ("cloudwatch:Dashboard", "cloudwatch:MetricAlarm", "s3:BucketMetric")
"""Resource types that the emulator cannot create for this provider, because it lacks a protocol or a request."""
REFERENCED_TYPES = {
    "autoscaling_group_name": "aws_autoscaling_group",
    "bucket": "aws_s3_bucket",
    "role": "aws_iam_role",
    "secret_id": "aws_secretsmanager_secret",
}
"""The resource type that each attribute refers to. Other attributes contain globally unique IDs."""

ZONE = "Z1"
"""ID of every DNS zone in `tests/support/aws/stacks.py`."""


class References:
    """Replaces the IDs from the Pulumi mocks with Terraform references, because the emulator assigns other IDs."""

    def __init__(self, settings: Settings, requested: Iterable[RecordedResource], types: Mapping[str, Any]) -> None:
        self.names: dict[tuple[str, str], str] = {}
        self.unique: dict[str, str] = {}
        cloud = RecordingAws(settings.region)
        for resource in requested:
            kind = type_of(resource.token, types)
            address = f"{kind}.{label(resource)}"
            identity, arn = cloud.identify(
                resource.type, resource.inputs.get(KINDS[resource.token].name_property or "", resource.name)
            )
            self.names[kind, identity] = f"${{{address}.id}}"
            if resource.type in ARNS:
                self.unique[arn] = f"${{{address}.arn}}"
            if resource.type.partition(":")[2] in EC2 or resource.type == "kms:Key":
                self.unique[identity] = f"${{{address}.id}}"
            if resource.type == "route53:Zone":
                self.names["zone_id", ZONE] = f"${{{address}.id}}"

    def substitute(self, value: Any, owner: str, key: str = "") -> Any:
        """Replace the IDs in a value of the resource `owner`, which must not refer to itself."""
        match value:
            case str():
                named_reference = self.names.get((REFERENCED_TYPES.get(key, key), value), "")
                if named_reference and f"{{{owner}." not in named_reference:
                    return named_reference
                for identity, reference in self.unique.items():
                    value = value.replace(identity, reference)
                return value
            case dict():
                return {name: self.substitute(item, owner, name) for name, item in value.items()}
            case list():
                return [self.substitute(item, owner, key) for item in value]
        return value


def label(resource: RecordedResource) -> str:
    return "r-" + re.sub(r"[^\w-]", "-", resource.name)


@pytest.mark.timeout(900)
def test_official_provider_applies_dev_aws(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    official, settings = OfficialProvider("aws", tmp_path), settings_of("dev-aws")
    # Now that the provider is installed, send requests for any service without an emulator endpoint to a closed port.
    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:9")
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    requested = [resource for resource in record_resources("dev-aws", settings) if resource.type not in NOT_EMULATED]
    references = References(settings, requested, official.types)
    resources: dict[str, dict[str, Any]] = {}
    for resource in requested:
        kind = type_of(resource.token, official.types)
        attributes = block(official.types[kind]["block"], resource.inputs, resource.token)
        resources.setdefault(kind, {})[label(resource)] = references.substitute(attributes, f"{kind}.{label(resource)}")
    with emulator(tmp_path / "emulator.log") as url:
        official.write(resources, provider(settings.region, url))
        assert f"Apply complete! Resources: {len(requested)} added" in official.run(
            "apply", "-auto-approve", "-no-color"
        )


def provider(region: str, url: str) -> Mapping[str, Any]:
    return {
        "region": region,
        "access_key": "emulated",
        "secret_key": "emulated",
        "skip_credentials_validation": True,
        "skip_requesting_account_id": True,
        "s3_use_path_style": True,
        "endpoints": [dict.fromkeys(SERVICES, url)],
    }
