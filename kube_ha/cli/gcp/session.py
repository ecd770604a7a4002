"""The commands' Google Cloud client, which uses the same credentials as the program's provider.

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
from google.auth.transport.requests import AuthorizedSession
from google.oauth2.credentials import Credentials as Token
from requests.exceptions import RequestException

from kube_ha.cli import configuration
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.components.gcp.marks import CLUSTER_LABEL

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
"""Environment variables that the provider reads for each `gcp:` key that the stack file does not set."""

PATIENCE: Final = 30

LOGIN: Final = "`gcloud auth application-default login`"
OFF: Final = frozenset({"SERVICE_DISABLED", "accessNotConfigured"})


class AnswerError(Exception):
    """A Google Cloud API returned an error. The message is a single line."""

    def __init__(self, asked: str, status: int, answer: Mapping[str, Any]) -> None:
        error = answer.get("error", {})
        details = [*error.get("details", []), *error.get("errors", [])]
        reasons = {entry["reason"] for entry in details if "reason" in entry}
        self.status, self.off = status, bool(reasons & OFF)
        message = "this API is not enabled" if self.off else error.get("message") or f"HTTP {status}"
        super().__init__(f"{asked}: {' '.join(str(message).split())}")


class Google:
    def __init__(self, region: str, said: Mapping[str, str]) -> None:
        """Raise `RefusedError` if no project is selected or there are no credentials."""
        self.region = region
        self.project = setting(said, "project")
        if not self.project:
            raise RefusedError(
                "no Google Cloud project is selected. Run `pulumi config set gcp:project <id>`, or set GOOGLE_PROJECT"
            )
        self.home = f"projects/{self.project}"
        with explained():
            self.session = AuthorizedSession(credentials(said, self.project))

    def ask(self, service: str, path: str, method: str = "GET", **asked: Any) -> dict[str, Any]:
        """Call an API and return its JSON response, as in `request("compute", "projects/p/regions/r")`.

        Raises:
            ApiError: The API returned an error.
            RefusedError: The credentials are invalid, or the API is unreachable.
        """
        url = f"https://{service}.googleapis.com/{'compute/' if service == 'compute' else ''}v1/{path}"
        with explained():
            response = self.session.request(method, url, timeout=PATIENCE, **asked)
        if response.status_code == 401:
            raise RefusedError(f"the Google Cloud credentials are invalid or have expired. Run {LOGIN}")
        body: dict[str, Any] = json.loads(response.text or "{}") if "json" in response.headers["Content-Type"] else {}
        if not response.ok:
            raise AnswerError(f"{method} {service} {path}", response.status_code, body)
        return body

    def pages(self, service: str, path: str, **parameters: str) -> Iterator[dict[str, Any]]:
        while True:
            yield (page := self.ask(service, path, params=parameters))
            if not (next_token := page.get("nextPageToken")):
                return
            parameters["pageToken"] = next_token

    def everywhere(self, kind: str, **parameters: str) -> Iterator[tuple[str, dict[str, Any]]]:
        """Yield (location, resource) for all Compute Engine resources of a kind, such as `disks`."""
        for page in self.pages("compute", f"{self.home}/aggregated/{kind}", **parameters):
            yield from (
                (place, entry) for place, scoped in page.get("items", {}).items() for entry in scoped.get(kind, [])
            )

    def clusters(self, stack: str) -> list[dict[str, Any]]:
        """Return the GKE clusters that have the stack's label, whichever Pulumi state they belong to."""
        try:
            all_clusters = self.ask("container", f"{self.home}/locations/-/clusters").get("clusters", [])
        except AnswerError as error:
            if error.off:
                return []
            raise
        return [entry for entry in all_clusters if entry.get("resourceLabels", {}).get(CLUSTER_LABEL) == stack]

    @cached_property
    def who(self) -> str:
        """The caller as an IAM member, or a placeholder if the token does not reveal the email address."""
        try:
            address = str(self.ask("openidconnect", "userinfo")["email"])
        except (AnswerError, RefusedError, KeyError):
            return "user:<address>"
        return f"{'serviceAccount' if address.endswith('.gserviceaccount.com') else 'user'}:{address}"


def of(engine: Engine) -> Google:
    """Return a stack's client. Raise `RefusedError` without credentials, or `EngineError` for invalid settings."""
    return Google(configuration.settings(engine).region, configuration.of(engine, "gcp"))


def setting(said: Mapping[str, str], key: str) -> str | None:
    """Return a provider setting from the stack file, or else from the environment."""
    return said.get(key) or next((value for name in VARIABLES[key] if (value := os.environ.get(name))), None)


def credentials(said: Mapping[str, str], project: str) -> Any:
    """Return the credentials that the provider would use."""
    if token := setting(said, "accessToken"):
        result: Any = Token(contents(token))
    elif key := setting(said, "credentials"):
        result, _ = google.auth.load_credentials_from_dict(json.loads(contents(key)), scopes=SCOPES)
    else:
        result, _ = google.auth.default(scopes=SCOPES)
    if account := setting(said, "impersonateServiceAccount"):
        delegates = json.loads(said.get("impersonateServiceAccountDelegates", "[]"))
        result = impersonated_credentials.Credentials(result, account, SCOPES, delegates)
    if said.get("userProjectOverride") == "true":
        result = result.with_quota_project(said.get("billingProject") or project)
    return result


def contents(text: str) -> str:
    if text.lstrip().startswith("{"):
        return text
    path = Path(text).expanduser()
    return path.read_text().strip() if path.is_file() else text


@contextmanager
def explained() -> Iterator[None]:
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
            f"the Google Cloud login has expired or was rejected ({first(error)}). Run {LOGIN}"
        ) from None
    except json.JSONDecodeError:
        raise RefusedError(
            "gcp:credentials or GOOGLE_CREDENTIALS is invalid: expected the path of a key file, or its JSON content"
        ) from None
    except (GoogleAuthError, RequestException) as error:
        raise RefusedError(f"Google Cloud: {first(error)}") from None


def first(error: Exception) -> str:
    return " ".join(str(error.args[0] if error.args else error).split())
