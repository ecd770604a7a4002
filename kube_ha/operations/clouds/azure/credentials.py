"""Finds Azure credentials in the same order as Pulumi's azure-native provider.

The order is: `azure-native:*` configuration keys, ARM_* environment variables, then `az login`.
"""

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from azure.core import PipelineClient
from azure.core.credentials import TokenCredential
from azure.core.pipeline.policies import RetryPolicy
from azure.core.pipeline.transport import RequestsTransport
from azure.core.rest import HttpRequest, HttpResponse
from azure.identity import (
    AzureCliCredential,
    CertificateCredential,
    ClientAssertionCredential,
    ClientSecretCredential,
    DefaultAzureCredential,
    ManagedIdentityCredential,
)

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.https import TlsAdapter

GITHUB: Final = {
    "oidcRequestToken": "ACTIONS_ID_TOKEN_REQUEST_TOKEN",
    "oidcRequestUrl": "ACTIONS_ID_TOKEN_REQUEST_URL",
}
"""Maps OIDC settings of the azure-native provider to GitHub Actions environment variables.

All other provider settings are read from variables named ARM_*.
"""
AUDIENCE: Final = "api://AzureADTokenExchange"

SettingLookup = Callable[[str], str]
"""Function that returns the value of a provider setting such as `clientId`, or "" if it is not set."""


def setting_lookup(file: Mapping[str, str], environ: Mapping[str, str] = os.environ) -> SettingLookup:

    def find(setting: str) -> str:
        return file.get(setting) or environ.get(GITHUB.get(setting, variable(setting)), "")

    return find


def variable(setting: str) -> str:
    """Return a setting's environment variable, such as ARM_CLIENT_ID for `clientId`."""
    return "ARM_" + "".join(f"_{letter}" if letter.isupper() else letter for letter in setting).upper()


def find(lookup: SettingLookup) -> TokenCredential:
    """Return an Azure credential, trying the login methods in the same order as Pulumi's azure-native provider.

    Raises:
        RefusedError: The selected method is missing a required setting.
    """
    if lookup("useDefaultAzureCredential") == "true":
        return DefaultAzureCredential(transport=transport())
    if path := lookup("clientCertificatePath"):
        password = lookup("clientCertificatePassword") or None
        return CertificateCredential(
            *service_principal(lookup), certificate_path=path, password=password, transport=transport()
        )
    if secret := lookup("clientSecret"):
        return ClientSecretCredential(*service_principal(lookup), client_secret=secret, transport=transport())
    if lookup("useOidc") == "true":
        return ClientAssertionCredential(
            *service_principal(lookup), func=oidc_token_source(lookup), transport=transport()
        )
    if lookup("useMsi") == "true":
        return ManagedIdentityCredential(client_id=lookup("clientId") or None)
    return AzureCliCredential(subscription=lookup("subscriptionId") or None)


def transport() -> RequestsTransport:
    """Return the SDK's default transport, with kube-ha's TLS settings."""
    result = RequestsTransport()
    result.open()
    session: Any = result.session
    session.mount("https://", TlsAdapter(max_retries=session.get_adapter("https://").max_retries))
    return result


def service_principal(lookup: SettingLookup) -> tuple[str, str]:
    for setting in ("tenantId", "clientId"):
        if not lookup(setting):
            raise RefusedError(
                f"service principal credentials are incomplete. Set {variable(setting)} or azure-native:{setting}"
            )
    return lookup("tenantId"), lookup("clientId")


def oidc_token_source(lookup: SettingLookup) -> Callable[[], str]:
    if token := lookup("oidcToken"):
        return lambda: token
    if path := lookup("oidcTokenFilePath"):
        return lambda: Path(path).read_text()
    url, bearer = lookup("oidcRequestUrl"), lookup("oidcRequestToken")
    if not (url and bearer):
        raise RefusedError(
            f"azure-native:useOidc needs an OIDC token. Set {variable('oidcToken')}, or give the GitHub job"
            " the permission `id-token: write`"
        )

    def fetch_token() -> str:
        headers = {"Authorization": f"Bearer {bearer}"}
        request = HttpRequest("GET", url, params={"audience": lookup("oidcAudience") or AUDIENCE}, headers=headers)
        client: PipelineClient[HttpRequest, HttpResponse] = PipelineClient(
            "", policies=[RetryPolicy()], transport=transport()
        )
        with client:
            response = client.send_request(request)
            response.raise_for_status()
            return str(response.json()["value"])

    return fetch_token
