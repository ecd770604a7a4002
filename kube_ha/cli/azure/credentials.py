"""This desk's identity on Azure, as the program's provider finds it: by `azure-native:*` of the stack's file, then by
ARM_* in the environment, then by `az login`.
"""

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from azure.core import PipelineClient
from azure.core.credentials import TokenCredential
from azure.core.pipeline.policies import RetryPolicy
from azure.core.rest import HttpRequest, HttpResponse
from azure.identity import (
    AzureCliCredential,
    CertificateCredential,
    ClientAssertionCredential,
    ClientSecretCredential,
    DefaultAzureCredential,
    ManagedIdentityCredential,
)

from kube_ha.cli.refused import RefusedError

GITHUB: Final = {
    "oidcRequestToken": "ACTIONS_ID_TOKEN_REQUEST_TOKEN",
    "oidcRequestUrl": "ACTIONS_ID_TOKEN_REQUEST_URL",
}
"""Variables not named after their settings: GitHub sets them."""
AUDIENCE: Final = "api://AzureADTokenExchange"

Said = Callable[[str], str]
"""Setting of the provider (`clientId`) → its value; nothing where neither file nor environment has it."""


def said(file: Mapping[str, str], environ: Mapping[str, str] = os.environ) -> Said:
    """The file comes first."""

    def find(setting: str) -> str:
        return file.get(setting) or environ.get(GITHUB.get(setting, variable(setting)), "")

    return find


def variable(setting: str) -> str:
    """`clientId` is ARM_CLIENT_ID."""
    return "ARM_" + "".join(f"_{letter}" if letter.isupper() else letter for letter in setting).upper()


def find(said: Said) -> TokenCredential:
    """In the order in which the provider looks.

    Raises:
        RefusedError: a way was chosen, and something that it takes is missing.
    """
    if said("useDefaultAzureCredential") == "true":
        return DefaultAzureCredential()
    if path := said("clientCertificatePath"):
        password = said("clientCertificatePassword") or None
        return CertificateCredential(*application(said), certificate_path=path, password=password)
    if secret := said("clientSecret"):
        return ClientSecretCredential(*application(said), client_secret=secret)
    if said("useOidc") == "true":
        return ClientAssertionCredential(*application(said), func=assertion(said))
    if said("useMsi") == "true":
        return ManagedIdentityCredential(client_id=said("clientId") or None)
    return AzureCliCredential(subscription=said("subscriptionId") or None)


def application(said: Said) -> tuple[str, str]:
    """Tenant and ID of an application that logs in by itself."""
    for setting in ("tenantId", "clientId"):
        if not said(setting):
            raise RefusedError(f"credentials of an application need {variable(setting)}, or azure-native:{setting}")
    return said("tenantId"), said("clientId")


def assertion(said: Said) -> Callable[[], str]:
    """Asks whoever runs this for a token that says so: what `useOidc` exchanges for one of Azure's."""
    if token := said("oidcToken"):
        return lambda: token
    if path := said("oidcTokenFilePath"):
        return lambda: Path(path).read_text()
    url, bearer = said("oidcRequestUrl"), said("oidcRequestToken")
    if not (url and bearer):
        raise RefusedError(
            f"azure-native:useOidc needs {variable('oidcToken')}, or a job that may have `id-token: write`"
        )

    def ask() -> str:
        headers = {"Authorization": f"Bearer {bearer}"}
        asked = HttpRequest("GET", url, params={"audience": said("oidcAudience") or AUDIENCE}, headers=headers)
        client: PipelineClient[HttpRequest, HttpResponse] = PipelineClient("", policies=[RetryPolicy()])
        with client:
            answer = client.send_request(asked)
            answer.raise_for_status()
            return str(answer.json()["value"])

    return ask
