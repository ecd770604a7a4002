"""Tests of how the CLI authenticates to AWS."""

import json
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from kube_ha.cli.clouds.aws import session
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.aws.fixtures import SessionFactory

ROLE = "arn:aws:iam::123456789012:role/deployer"


def test_roles_in_the_stack_file_are_assumed(ask: SessionFactory) -> None:
    assert ask().identity().account == "123456789012"
    role = {"roleArn": ROLE, "sessionName": "anna", "tags": {"team": "platform"}}
    assert ask(assumeRoles=json.dumps([role])).identity().arn == "arn:aws:sts::123456789012:assumed-role/deployer/anna"


def test_profile_in_the_stack_file_is_used(
    ask: SessionFactory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = tmp_path / "config"
    config.write_text("[profile platform]\naws_access_key_id = AKIAPLATFORM\naws_secret_access_key = x\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    assert ask(profile="platform").session.get_credentials().access_key == "AKIAPLATFORM"
    with pytest.raises(RefusedError, match=r"\(plattform\) could not be found\. List .* `aws configure list-profiles`"):
        ask(profile="plattform")


def test_account_that_the_stack_does_not_allow_is_refused(ask: SessionFactory) -> None:
    assert ask(allowedAccountIds='["123456789012"]').identity()
    with pytest.raises(RefusedError, match="belong to account 123456789012, which the stack file does not allow"):
        ask(allowedAccountIds='["210987654321"]').identity()
    with pytest.raises(RefusedError, match="does not allow"):
        ask(forbiddenAccountIds="[123456789012]").identity()


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("ExpiredToken", "AWS credentials have expired. Run `aws sso login --profile p`"),
        ("InvalidClientTokenId", "AWS rejected the credentials"),
        ("Throttling", "AWS: An error occurred"),
    ],
)
def test_credential_errors_include_the_fix(code: str, expected: str) -> None:
    with pytest.raises(RefusedError, match=expected), session.explain_errors("p"):
        raise ClientError({"Error": {"Code": code, "Message": ""}}, "GetCallerIdentity")
