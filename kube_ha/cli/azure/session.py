"""The one way of this command line to Azure: as whom `kube_ha.cli.azure.credentials` finds, in the stack's
subscription."""

import json
import logging
import subprocess
from base64 import urlsafe_b64decode
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from fnmatch import fnmatch
from typing import Any, Final

from azure.core import PipelineClient
from azure.core.exceptions import AzureError, ClientAuthenticationError, HttpResponseError, ServiceRequestError
from azure.core.pipeline.policies import RetryPolicy
from azure.core.rest import HttpRequest, HttpResponse
from azure.identity import AzureCliCredential

from kube_ha.cli import configuration
from kube_ha.cli.azure import credentials
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud

ENDPOINT: Final = "https://management.azure.com"

LOGIN: Final = "log in with `az login`, or set ARM_CLIENT_ID and ARM_CLIENT_SECRET, ARM_TENANT_ID, ARM_SUBSCRIPTION_ID"

# Its exceptions repeat its log.
logging.getLogger("azure.identity").setLevel(logging.CRITICAL)


class Azure:
    """A stack's region, asked with the stack's own credentials."""

    def __init__(self, region: str, said: Mapping[str, str]) -> None:
        """Raises `RefusedError` where nobody is logged in, or no subscription is chosen; with the remedy."""
        self.region = region
        setting = credentials.said(said)
        with explained():
            found = credentials.find(setting)
            self._token = found.get_token(f"{ENDPOINT}/.default").token
        self.subscription = setting("subscriptionId") or (
            chosen_by_cli() if isinstance(found, AzureCliCredential) else ""
        )
        if not self.subscription:
            raise RefusedError("no subscription is chosen: set ARM_SUBSCRIPTION_ID, or azure-native:subscriptionId")
        again = RetryPolicy(retry_total=3)
        self._client: PipelineClient[HttpRequest, HttpResponse] = PipelineClient(ENDPOINT, policies=[again])

    @property
    def who(self) -> str:
        """As whom Azure knows this desk: a person's name, or an application's ID."""
        claims = self._token.split(".")[1]
        known = json.loads(urlsafe_b64decode(claims + "=" * (-len(claims) % 4)))
        return str(known.get("upn") or known.get("unique_name") or f"application {known.get('appid')}")

    def send(self, method: str, path: str, version: str, **query: str) -> HttpResponse:
        """Ask for something below the subscription, or by its whole ID. Raises `HttpResponseError`."""
        whole = path if path.startswith("/subscriptions/") else f"/subscriptions/{self.subscription}{path}"
        return self._send(HttpRequest(method, f"{ENDPOINT}{whole}", params={"api-version": version, **query}))

    def _send(self, request: HttpRequest) -> HttpResponse:
        request.headers["Authorization"] = f"Bearer {self._token}"
        answer = self._client.send_request(request, connection_timeout=10, read_timeout=60)
        answer.raise_for_status()
        return answer

    def get(self, path: str, version: str, **query: str) -> Any:
        """One answer."""
        return self.send("GET", path, version, **query).json()

    def listed(self, path: str, version: str, **query: str) -> Iterator[dict[str, Any]]:
        """All pages of a list."""
        page = self.get(path, version, **query)
        yield from page["value"]
        while following := page.get("nextLink"):
            page = self._send(HttpRequest("GET", following)).json()
            yield from page["value"]

    def may(self, action: str, scope: str = "") -> bool:
        """Whether a role of this desk's has an action on the resource with the ID `scope`, else in the subscription."""

        def covers(patterns: list[str]) -> bool:
            """Azure's patterns know one wildcard, and no case."""
            return any(fnmatch(action.lower(), pattern.lower()) for pattern in patterns)

        roles = self.listed(f"{scope}/providers/Microsoft.Authorization/permissions", "2022-04-01")
        return any(covers(role["actions"]) and not covers(role.get("notActions", [])) for role in roles)


def of(engine: Engine) -> Azure:
    """A stack's. Raises `RefusedError`, or `EngineError` where its settings cannot be."""
    return Azure(configuration.settings(engine).region, configuration.provider(engine, Cloud.AZURE))


def chosen_by_cli() -> str:
    """The subscription that `az account set` chose."""
    shown = subprocess.run(
        ["az", "account", "show", "--query", "id", "--output", "tsv"], capture_output=True, text=True, check=False
    )
    return shown.stdout.strip()


@contextmanager
def explained() -> Iterator[None]:
    """Within this, what Azure refuses is a refusal that says what to do."""
    try:
        yield
    except ClientAuthenticationError as error:
        raise RefusedError(f"no credentials for Azure: {LOGIN} ({first_line(error)})") from None
    except ServiceRequestError as error:
        raise RefusedError(f"Azure does not answer: {first_line(error)}") from None
    except HttpResponseError as error:
        raise RefusedError(f"Azure: {refusal(error)}: {first_line(error)}") from None
    except AzureError as error:
        raise RefusedError(f"Azure: {first_line(error)}") from None


def refusal(error: HttpResponseError) -> str:
    """How it was refused: `AuthorizationFailed`."""
    return str(getattr(error.error, "code", None) or error.status_code)


def first_line(error: AzureError) -> str:
    """Of what may be a page."""
    return str(error.message).strip().splitlines()[0]
