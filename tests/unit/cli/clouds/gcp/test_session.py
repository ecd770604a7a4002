"""Tests that the CLI authenticates to Google Cloud in the same way as the Pulumi provider."""

import json
from pathlib import Path
from unittest.mock import Mock

import google.auth
import pytest
from google.auth.exceptions import DefaultCredentialsError, RefreshError

from kube_ha.cli.clouds.gcp import session
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.gcp.session import VARIABLES, Google
from tests.support.cli.gcp.fixtures import NAME, REGION, Project

USER = {"type": "authorized_user", "client_id": "1", "client_secret": "2", "refresh_token": "3"}


@pytest.fixture(autouse=True)
def nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in (name for names in VARIABLES.values() for name in names):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.filterwarnings("ignore:The load_credentials_from_dict:DeprecationWarning")
def test_key_file_is_accepted_as_a_path_or_as_json(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "key.json"
    file.write_text(json.dumps(USER))
    for text in (str(file), file.read_text()):
        assert session.credentials({"credentials": text}, NAME).client_id == "1"
    monkeypatch.setenv("GOOGLE_CREDENTIALS", str(file))
    assert session.credentials({}, NAME).client_id == "1"


def test_access_token_wins_over_a_key_and_allows_impersonation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GOOGLE_OAUTH_ACCESS_TOKEN", "ya29")
    assert session.credentials({"credentials": json.dumps(USER)}, NAME).client_id is None
    deployer = "deploy@shop.iam.gserviceaccount.com"
    impersonated = session.credentials({"impersonateServiceAccount": deployer, "userProjectOverride": "true"}, NAME)
    assert (impersonated.service_account_email, impersonated.quota_project_id) == (deployer, NAME)


@pytest.mark.parametrize(
    ("config", "error", "expected"),
    [
        ({}, None, "no Google Cloud project is selected"),
        ({"project": NAME}, DefaultCredentialsError("none"), "no Google Cloud credentials found. Log in"),
        (
            {"project": NAME},
            RefreshError("invalid_grant"),
            r"has expired or was rejected \(invalid_grant\)\. Run `gcloud auth",
        ),
        ({"project": NAME, "credentials": "{"}, None, "the path of a key file, or its JSON content"),
        ({"project": NAME, "credentials": "gone.json"}, None, "the path of a key file, or its JSON content"),
    ],
)
def test_project_and_credential_errors_include_the_fix(
    config: dict[str, str], error: Exception | None, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(google.auth, "default", Mock(side_effect=error or AssertionError))
    with pytest.raises(RefusedError, match=expected):
        Google(REGION, config)


def test_expired_token_error_includes_the_login_command(project: Project, google: Google) -> None:
    project.answers[f"GET cloudresourcemanager/v1/projects/{NAME}"] = (401, {"error": {"message": "expired"}})
    with pytest.raises(RefusedError, match=r"have expired\. Run `gcloud auth application-default login`"):
        google.request("cloudresourcemanager", google.project_path)
