"""A Google Cloud client that uses the same credentials as the Pulumi GCP provider.

The client honors `gcp:project`, `gcp:credentials`, `gcp:accessToken` and `gcp:impersonateServiceAccount`, and the
equivalent GOOGLE_* variables. Otherwise it uses application default credentials.
"""

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any, Final

import google.auth
from google.auth import impersonated_credentials
from google.auth.exceptions import DefaultCredentialsError, GoogleAuthError, RefreshError
from google.auth.transport.requests import AuthorizedSession, Request
from google.oauth2.credentials import Credentials as Token
from requests import Session
from requests.exceptions import RequestException

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.https import TlsAdapter, raise_if_unverified
from kube_ha.platforms.gcp import CLUSTER_LABEL

SCOPES: Final = (
    "https://www.googleapis.com/auth/cloud-platform",
    "https://www.googleapis.com/auth/userinfo.email",
)

VARIABLES: Final[Mapping[str, tuple[str, ...]]] = {
    "accessToken": ("GOOGLE_OAUTH_ACCESS_TOKEN",),
    "credentials": ("GOOGLE_CREDENTIALS", "GOOGLE_CLOUD_KEYFILE_JSON", "GCLOUD_KEYFILE_JSON"),
    "impersonateServiceAccount": ("GOOGLE_IMPERSONATE_SERVICE_ACCOUNT",),
    "project": ("GOOGLE_PROJECT", "GOOGLE_CLOUD_PROJECT", "GCLOUD_PROJECT", "CLOUDSDK_CORE_PROJECT"),
}
"""Maps each `gcp:` setting to the environment variables that the provider reads if the stack file omits it."""

TIMEOUT_SECONDS: Final = 30

LOGIN: Final = "`gcloud auth application-default login`"
API_DISABLED_REASONS: Final = frozenset({"SERVICE_DISABLED", "accessNotConfigured"})


class ApiError(Exception):
    def __init__(self, request: str, status: int, response: Mapping[str, Any]) -> None:
        error = response.get("error", {})
        details = [*error.get("details", []), *error.get("errors", [])]
        reasons = {entry["reason"] for entry in details if "reason" in entry}
        self.status, self.is_api_disabled = status, bool(reasons & API_DISABLED_REASONS)
        message = "this API is not enabled" if self.is_api_disabled else error.get("message") or f"HTTP {status}"
        super().__init__(f"{request}: {' '.join(str(message).split())}")


class Google:
    def __init__(self, region: str, provider: Mapping[str, str]) -> None:
        """Open an authorized session. Raise `RefusedError` if no project is selected or there are no credentials."""
        self.region = region
        self.project = setting(provider, "project")
        if not self.project:
            raise RefusedError(
                "no Google Cloud project is selected. Run `pulumi config set gcp:project <id>`, or set GOOGLE_PROJECT"
            )
        self.project_path = f"projects/{self.project}"
        with explain_errors():
            self.session = open_session(credentials(provider, self.project))

    def request(self, service: str, path: str, method: str = "GET", **options: Any) -> dict[str, Any]:
        """Call an API and return its JSON response, as in `request("compute", "projects/p/regions/r")`.

        Raises:
            ApiError: The API returned an error.
            RefusedError: The credentials are invalid, or the API is unreachable.
        """
        url = f"https://{service}.googleapis.com/{'compute/' if service == 'compute' else ''}v1/{path}"
        with explain_errors():
            response = self.session.request(method, url, timeout=TIMEOUT_SECONDS, **options)
        if response.status_code == 401:
            raise RefusedError(f"the Google Cloud credentials are invalid or have expired. Run {LOGIN}")
        body: dict[str, Any] = json.loads(response.text or "{}") if "json" in response.headers["Content-Type"] else {}
        if not response.ok:
            raise ApiError(f"{method} {service} {path}", response.status_code, body)
        return body

    def pages(self, service: str, path: str, **parameters: str) -> Iterator[dict[str, Any]]:
        while True:
            yield (page := self.request(service, path, params=parameters))
            if not (next_token := page.get("nextPageToken")):
                return
            parameters["pageToken"] = next_token

    def list_aggregated(self, kind: str, **parameters: str) -> Iterator[tuple[str, dict[str, Any]]]:
        """Yield (location, resource) for all Compute Engine resources of a kind, such as `disks`."""
        for page in self.pages("compute", f"{self.project_path}/aggregated/{kind}", **parameters):
            yield from (
                (place, entry) for place, scoped in page.get("items", {}).items() for entry in scoped.get(kind, [])
            )

    def clusters(self, stack: str) -> list[dict[str, Any]]:
        """Return the project's GKE clusters that are labeled with the stack's name.

        The result can include clusters that are not in this stack's Pulumi state.
        """
        try:
            all_clusters = self.request("container", f"{self.project_path}/locations/-/clusters").get("clusters", [])
        except ApiError as error:
            if error.is_api_disabled:
                return []
            raise
        return [entry for entry in all_clusters if entry.get("resourceLabels", {}).get(CLUSTER_LABEL) == stack]

    @cached_property
    def principal(self) -> str:
        """The logged-in identity in IAM's format, such as `user:ann@example.com`.

        If the email address cannot be looked up, the value is the placeholder `user:<address>`.
        """
        try:
            address = str(self.request("openidconnect", "userinfo")["email"])
        except ApiError, RefusedError, KeyError:
            return "user:<address>"
        return f"{'serviceAccount' if address.endswith('.gserviceaccount.com') else 'user'}:{address}"


def open_session(login: Any) -> AuthorizedSession:
    """Return a session that sends API requests and token requests with kube-ha's TLS settings."""
    tokens = Session()
    tokens.mount("https://", TlsAdapter(max_retries=3))  # as in the SDK's own session for tokens
    session = AuthorizedSession(login, auth_request=Request(tokens))
    session.mount("https://", TlsAdapter())
    return session


def setting(provider: Mapping[str, str], key: str) -> str | None:
    return provider.get(key) or next((value for name in VARIABLES[key] if (value := os.environ.get(name))), None)


def credentials(provider: Mapping[str, str], project: str) -> Any:
    if token := setting(provider, "accessToken"):
        result: Any = Token(read_if_path(token))
    elif key := setting(provider, "credentials"):
        result, _ = google.auth.load_credentials_from_dict(json.loads(read_if_path(key)), scopes=SCOPES)
    else:
        result, _ = google.auth.default(scopes=SCOPES)
    if account := setting(provider, "impersonateServiceAccount"):
        delegates = json.loads(provider.get("impersonateServiceAccountDelegates", "[]"))
        result = impersonated_credentials.Credentials(result, account, SCOPES, delegates)
    if provider.get("userProjectOverride") == "true":
        result = result.with_quota_project(provider.get("billingProject") or project)
    return result


def read_if_path(text: str) -> str:
    if text.lstrip().startswith("{"):
        return text
    path = Path(text).expanduser()
    return path.read_text().strip() if path.is_file() else text


@contextmanager
def explain_errors() -> Iterator[None]:
    """Convert authentication and network errors into a `RefusedError` that tells the user what to do."""
    try:
        yield
    except DefaultCredentialsError:
        raise RefusedError(
            f"no Google Cloud credentials found. Log in with {LOGIN}, or set a key file with"
            " GOOGLE_CREDENTIALS or with gcp:credentials in the stack file"
        ) from None
    except RefreshError as error:
        raise RefusedError(
            f"the Google Cloud login has expired or was rejected ({one_line_message(error)}). Run {LOGIN}"
        ) from None
    except json.JSONDecodeError:
        raise RefusedError(
            "gcp:credentials or GOOGLE_CREDENTIALS is invalid: expected the path of a key file, or its JSON content"
        ) from None
    except (GoogleAuthError, RequestException) as error:
        raise_if_unverified("Google Cloud", error)
        raise RefusedError(f"Google Cloud: {one_line_message(error)}") from None


def one_line_message(error: Exception) -> str:
    return " ".join(str(error.args[0] if error.args else error).split())
