"""A stack's own provider takes what the stack's file says of its cloud: whose account, and as whom."""

import json
from typing import Any

from pulumi.runtime import set_all_config

from tests.support.gcp.stacks import PROJECT
from tests.support.planes import register
from tests.support.program.recorder import only
from tests.support.program.stacks import settings_of


def provider(stack: str, package: str, **said: str) -> dict[str, Any]:
    """Its inputs, where the stack's file says this in the provider's namespace."""
    set_all_config({f"{package}:{key}": value for key, value in said.items()})
    try:
        return only(register(stack, settings_of(stack)), f"providers:{package}").inputs
    finally:
        set_all_config({})


def test_profile_roles_and_accounts_reach_that_of_aws() -> None:
    roles = [{"roleArn": "arn:aws:iam::123456789012:role/deploy", "externalId": "7"}]
    said = {"assumeRoles": json.dumps(roles), "allowedAccountIds": '["123456789012"]'}
    made = provider("dev-aws", "aws", profile="1234", region="us-east-1", **said)
    assert made["profile"] == "1234", "text stays text"
    assert json.loads(made["assumeRoles"]) == roles
    assert json.loads(made["allowedAccountIds"]) == ["123456789012"]
    assert made["region"] == "eu-west-1", "the stack's own, kube-ha:region"


def test_a_stack_that_says_nothing_leaves_it_to_the_environment() -> None:
    assert not {"profile", "assumeRoles", "allowedAccountIds", "accessKey"} & provider("dev-aws", "aws").keys()


def test_subscription_and_login_reach_that_of_azure() -> None:
    made = provider("dev-aks", "azure-native", subscriptionId="1234", useOidc="true", location="eastus")
    assert made["subscriptionId"] == "1234", "text stays text"
    assert json.loads(made["useOidc"]) is True
    assert made["location"] == "westeurope", "the stack's own"


def test_credentials_and_impersonation_reach_that_of_google_cloud() -> None:
    deployer = "deploy@tools.iam.gserviceaccount.com"
    made = provider("dev-gke", "gcp", impersonateServiceAccount=deployer, userProjectOverride="true", region="us-east1")
    assert made["impersonateServiceAccount"] == deployer
    assert json.loads(made["userProjectOverride"]) is True
    assert (made["project"], made["region"]) == (PROJECT, "europe-west1"), "the stack's own"
