"""Fixture that keeps CLI tests away from real clouds: requests go to a closed local port or have no credentials."""

from unittest.mock import Mock

import google.auth
import pytest
from google.auth.exceptions import DefaultCredentialsError

from tests.emulation.providers.aws.connection import LOOPBACK

CLOSED_ENDPOINT = f"{LOOPBACK}9"


@pytest.fixture(autouse=True)
def no_account(monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide the user's credentials, and disable the instance metadata service and the real AWS endpoints."""
    for name in ("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SESSION_TOKEN", "AWS_ROLE_ARN", "AWS_REGION"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_ENDPOINT_URL", CLOSED_ENDPOINT)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("AWS_CONFIG_FILE", "/dev/null")
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", "/dev/null")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "emulated")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "emulated")
    monkeypatch.setattr(google.auth, "default", Mock(side_effect=DefaultCredentialsError("a test has none")))
