"""Tests that the CLI authenticates to Azure in the same way as the Pulumi provider."""

import pytest
from azure.identity import (
    AzureCliCredential,
    ClientAssertionCredential,
    ClientSecretCredential,
    ManagedIdentityCredential,
)

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure import credentials
from kube_ha.operations.clouds.azure.session import Azure
from tests.support.cli.azure.fixtures import REGION, SUBSCRIPTION

APPLICATION = {"ARM_TENANT_ID": SUBSCRIPTION, "ARM_CLIENT_ID": SUBSCRIPTION}


@pytest.mark.parametrize(
    ("file", "environ", "kind"),
    [
        ({}, {}, AzureCliCredential),
        ({}, {**APPLICATION, "ARM_CLIENT_SECRET": "s"}, ClientSecretCredential),
        ({"clientSecret": "s", "clientId": SUBSCRIPTION, "tenantId": SUBSCRIPTION}, {}, ClientSecretCredential),
        ({"useOidc": "true"}, {**APPLICATION, "ARM_OIDC_TOKEN": "t"}, ClientAssertionCredential),
        ({"useMsi": "true"}, {}, ManagedIdentityCredential),
    ],
)
def test_credential_type_follows_the_provider_settings(
    file: dict[str, str], environ: dict[str, str], kind: type
) -> None:
    assert isinstance(credentials.find(credentials.setting_lookup(file, environ)), kind)


def test_stack_file_takes_precedence_over_the_environment() -> None:
    lookup = credentials.setting_lookup(
        {"subscriptionId": "file"}, {"ARM_SUBSCRIPTION_ID": "environment", "ARM_USE_MSI": "true"}
    )
    assert (lookup("subscriptionId"), lookup("useMsi"), lookup("clientId")) == ("file", "true", "")


def test_incomplete_service_principal_error_names_the_missing_setting() -> None:
    with pytest.raises(RefusedError, match=r"Set ARM_TENANT_ID or azure-native:tenantId"):
        credentials.find(credentials.setting_lookup({"clientSecret": "s"}, {}))
    with pytest.raises(RefusedError, match=r"ARM_OIDC_TOKEN, or give the GitHub job the permission `id-token: write`"):
        credentials.find(credentials.setting_lookup({"useOidc": "true"}, APPLICATION))


def test_subscription_comes_from_the_stack_file_or_the_azure_cli(azure: Azure) -> None:
    assert azure.subscription == SUBSCRIPTION
    assert Azure(REGION, {"subscriptionId": "other"}).subscription == "other"
