"""Tests that a stack's provider uses the account and credential settings from the stack file."""

import json
from typing import Any

from pulumi.runtime import set_all_config

from tests.support.control_planes import register
from tests.support.gcp.stacks import PROJECT
from tests.support.program.recorder import only
from tests.support.program.stacks import settings_of


def provider(stack: str, package: str, **config: str) -> dict[str, Any]:
    """Return the provider's inputs when the stack file has these settings in the provider's namespace."""
    set_all_config({f"{package}:{key}": value for key, value in config.items()})
    try:
        return only(register(stack, settings_of(stack)), f"providers:{package}").inputs
    finally:
        set_all_config({})


def test_aws_provider_gets_profile_roles_and_allowed_accounts() -> None:
    roles = [{"roleArn": "arn:aws:iam::123456789012:role/deploy", "externalId": "7"}]
    config = {"assumeRoles": json.dumps(roles), "allowedAccountIds": '["123456789012"]'}
    inputs = provider("dev-aws", "aws", profile="1234", region="us-east-1", **config)
    assert inputs["profile"] == "1234", "a string is not parsed as JSON"
    assert json.loads(inputs["assumeRoles"]) == roles
    assert json.loads(inputs["allowedAccountIds"]) == ["123456789012"]
    assert inputs["region"] == "eu-west-1", "kube-ha:region takes precedence"


def test_provider_without_settings_leaves_credentials_to_the_environment() -> None:
    assert not {"profile", "assumeRoles", "allowedAccountIds", "accessKey"} & provider("dev-aws", "aws").keys()


def test_azure_provider_gets_subscription_and_login_settings() -> None:
    inputs = provider("dev-aks", "azure-native", subscriptionId="1234", useOidc="true", location="eastus")
    assert inputs["subscriptionId"] == "1234", "a string is not parsed as JSON"
    assert json.loads(inputs["useOidc"]) is True
    assert inputs["location"] == "westeurope", "the stack's settings take precedence"


def test_gcp_provider_gets_credential_and_impersonation_settings() -> None:
    deployer = "deploy@tools.iam.gserviceaccount.com"
    inputs = provider(
        "dev-gke", "gcp", impersonateServiceAccount=deployer, userProjectOverride="true", region="us-east1"
    )
    assert inputs["impersonateServiceAccount"] == deployer
    assert json.loads(inputs["userProjectOverride"]) is True
    assert (inputs["project"], inputs["region"]) == (PROJECT, "europe-west1"), "the stack's settings take precedence"
