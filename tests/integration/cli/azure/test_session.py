"""As whom the command line comes to Azure: as the program's own provider does."""

import pytest
from azure.identity import (
    AzureCliCredential,
    ClientAssertionCredential,
    ClientSecretCredential,
    ManagedIdentityCredential,
)

from kube_ha.cli.azure import credentials
from kube_ha.cli.azure.session import Azure
from kube_ha.cli.refused import RefusedError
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
def test_credentials_are_those_of_the_provider(file: dict[str, str], environ: dict[str, str], kind: type) -> None:
    assert isinstance(credentials.find(credentials.setting_lookup(file, environ)), kind)


def test_the_stacks_file_comes_before_the_environment() -> None:
    said = credentials.setting_lookup(
        {"subscriptionId": "file"}, {"ARM_SUBSCRIPTION_ID": "environment", "ARM_USE_MSI": "true"}
    )
    assert (said("subscriptionId"), said("useMsi"), said("clientId")) == ("file", "true", "")


def test_an_application_that_lacks_something_is_told_what() -> None:
    with pytest.raises(RefusedError, match=r"need ARM_TENANT_ID, or azure-native:tenantId"):
        credentials.find(credentials.setting_lookup({"clientSecret": "s"}, {}))
    with pytest.raises(RefusedError, match=r"ARM_OIDC_TOKEN, or a job that may have `id-token: write`"):
        credentials.find(credentials.setting_lookup({"useOidc": "true"}, APPLICATION))


def test_the_subscription_is_the_one_that_the_file_names_or_az_has_chosen(azure: Azure) -> None:
    assert azure.subscription == SUBSCRIPTION
    assert Azure(REGION, {"subscriptionId": "other"}).subscription == "other"
