"""The official provider of AWS makes a whole stack on the emulated cloud."""

import re
import shutil
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import pytest

from kube_ha.settings.stack import Settings
from tests.emulation.providers.aws.kinds import KINDS
from tests.emulation.runs.emulation import emulator
from tests.support.aws.published.asked import ARNS, EC2, Asked, Listening, ask
from tests.support.official.provider import INSTALLER, Official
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
"""What the emulator does not take from this provider: newer protocols, and a request that it lacks."""
NAMED = {
    "autoscaling_group_name": "aws_autoscaling_group",
    "bucket": "aws_s3_bucket",
    "role": "aws_iam_role",
    "secret_id": "aws_secretsmanager_secret",
}
"""Attribute → type of what it names; others tell what they mean by an identity that nothing else has."""

ZONE = "Z1"
"""Identity of each DNS zone in `tests/support/aws/stacks.py`."""


class References:
    """Puts references in the place of identities: AWS gives other ones than the program's test."""

    def __init__(self, settings: Settings, asked: Iterable[Asked], types: Mapping[str, Any]) -> None:
        self.names: dict[tuple[str, str], str] = {}
        self.unique: dict[str, str] = {}
        cloud = Listening(settings.region)
        for one in asked:
            kind = type_of(one.token, types)
            address = f"{kind}.{label(one)}"
            identity, arn = cloud.identify(one.type, one.inputs.get(KINDS[one.token].name_property or "", one.name))
            self.names[kind, identity] = f"${{{address}.id}}"
            if one.type in ARNS:
                self.unique[arn] = f"${{{address}.arn}}"
            if one.type.partition(":")[2] in EC2 or one.type == "kms:Key":
                self.unique[identity] = f"${{{address}.id}}"
            if one.type == "route53:Zone":
                self.names["zone_id", ZONE] = f"${{{address}.id}}"

    def put(self, value: Any, owner: str, key: str = "") -> Any:
        """A value of the resource `owner`, which may not refer to itself."""
        match value:
            case str():
                found = self.names.get((NAMED.get(key, key), value), "")
                if found and f"{{{owner}." not in found:
                    return found
                for identity, reference in self.unique.items():
                    value = value.replace(identity, reference)
                return value
            case dict():
                return {name: self.put(item, owner, name) for name, item in value.items()}
            case list():
                return [self.put(item, owner, key) for item in value]
        return value


def label(one: Asked) -> str:
    return "r-" + re.sub(r"[^\w-]", "-", one.name)


@pytest.mark.timeout(900)
def test_it_makes_dev_aws(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # Whatever has no endpoint here ends at a closed port.
    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:9")
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    official, settings = Official("aws", tmp_path), settings_of("dev-aws")
    asked = [one for one in ask("dev-aws", settings) if one.type not in NOT_EMULATED]
    references = References(settings, asked, official.types)
    resources: dict[str, dict[str, Any]] = {}
    for one in asked:
        kind = type_of(one.token, official.types)
        written = block(official.types[kind]["block"], one.inputs, one.token)
        resources.setdefault(kind, {})[label(one)] = references.put(written, f"{kind}.{label(one)}")
    with emulator(tmp_path / "emulator.log") as url:
        official.write(resources, provider(settings.region, url))
        assert f"Apply complete! Resources: {len(asked)} added" in official.run("apply", "-auto-approve", "-no-color")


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
