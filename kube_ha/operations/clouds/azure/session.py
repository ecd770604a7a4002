"""Azure Resource Manager client. It uses the stack's subscription and credentials."""

import json
import logging
import subprocess
import time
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

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure import credentials
from kube_ha.operations.clouds.https import raise_if_unverified

ENDPOINT: Final = "https://management.azure.com"
RENEWAL_SECONDS: Final = 60

LOGIN: Final = "Log in with `az login`, or set ARM_CLIENT_ID, ARM_CLIENT_SECRET, ARM_TENANT_ID and ARM_SUBSCRIPTION_ID"

# The library's exceptions already contain everything that it logs.
logging.getLogger("azure.identity").setLevel(logging.CRITICAL)


class Azure:
    def __init__(self, region: str, provider: Mapping[str, str]) -> None:
        """Log in to Azure and select the subscription. Raise `RefusedError` if either step fails."""
        self.region = region
        setting = credentials.setting_lookup(provider)
        with explain_errors():
            self._credential = credential = credentials.find(setting)
            self._renew_token()
        self.subscription = setting("subscriptionId") or (
            cli_subscription() if isinstance(credential, AzureCliCredential) else ""
        )
        if not self.subscription:
            raise RefusedError(
                "no Azure subscription is selected. Set ARM_SUBSCRIPTION_ID or azure-native:subscriptionId"
            )
        retries = RetryPolicy(retry_total=3)
        self._client: PipelineClient[HttpRequest, HttpResponse] = PipelineClient(
            ENDPOINT, policies=[retries], transport=credentials.transport()
        )

    def _renew_token(self) -> None:
        token = self._credential.get_token(f"{ENDPOINT}/.default")
        self._token, self._expires = token.token, token.expires_on

    @property
    def principal(self) -> str:
        """The caller's user name or application ID."""
        claims = self._token.split(".")[1]
        payload = json.loads(urlsafe_b64decode(claims + "=" * (-len(claims) % 4)))
        return str(payload.get("upn") or payload.get("unique_name") or f"application {payload.get('appid')}")

    def send(self, method: str, path: str, version: str, **query: str) -> HttpResponse:
        """Send a request to Azure Resource Manager. Raise `HttpResponseError` on failure.

        `path` is a full resource ID, or a path relative to the subscription. `version` is the API version.
        """
        full_path = path if path.startswith("/subscriptions/") else f"/subscriptions/{self.subscription}{path}"
        return self._send(HttpRequest(method, f"{ENDPOINT}{full_path}", params={"api-version": version, **query}))

    def _send(self, request: HttpRequest) -> HttpResponse:
        if time.time() > self._expires - RENEWAL_SECONDS:
            self._renew_token()
        request.headers["Authorization"] = f"Bearer {self._token}"
        response = self._client.send_request(request, connection_timeout=10, read_timeout=60)
        response.raise_for_status()
        return response

    def get(self, path: str, version: str, **query: str) -> Any:
        return self.send("GET", path, version, **query).json()

    def put(self, resource_id: str, version: str, body: Mapping[str, Any]) -> None:
        self._send(HttpRequest("PUT", f"{ENDPOINT}{resource_id}", params={"api-version": version}, json=body))

    def list_all(self, path: str, version: str, **query: str) -> Iterator[dict[str, Any]]:
        page = self.get(path, version, **query)
        yield from page["value"]
        while next_link := page.get("nextLink"):
            page = self._send(HttpRequest("GET", next_link)).json()
            yield from page["value"]

    def is_allowed(self, action: str, scope: str = "") -> bool:
        """Return whether the caller may perform an action on the resource ID `scope` (default: the subscription)."""

        def covers(patterns: list[str]) -> bool:
            return any(fnmatch(action.lower(), pattern.lower()) for pattern in patterns)

        roles = self.list_all(f"{scope}/providers/Microsoft.Authorization/permissions", "2022-04-01")
        return any(covers(role["actions"]) and not covers(role.get("notActions", [])) for role in roles)


def cli_subscription() -> str:
    process = subprocess.run(
        ["az", "account", "show", "--query", "id", "--output", "tsv"], capture_output=True, text=True, check=False
    )
    return process.stdout.strip()


@contextmanager
def explain_errors() -> Iterator[None]:
    """Convert Azure errors into a `RefusedError` that tells the user what to do."""
    try:
        yield
    except ClientAuthenticationError as error:
        raise_if_unverified("Azure", error)
        raise RefusedError(f"no Azure credentials found ({first_line(error)}). {LOGIN}") from None
    except ServiceRequestError as error:
        raise_if_unverified("Azure", error)
        raise RefusedError(f"cannot reach Azure: {first_line(error)}") from None
    except HttpResponseError as error:
        raise RefusedError(f"Azure: {error_code(error)}: {first_line(error)}") from None
    except AzureError as error:
        raise RefusedError(f"Azure: {first_line(error)}") from None


def error_code(error: HttpResponseError) -> str:
    return str(getattr(error.error, "code", None) or error.status_code)


def first_line(error: AzureError) -> str:
    return str(error.message).strip().splitlines()[0]
