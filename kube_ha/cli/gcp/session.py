"""The one way of this command line to Google Cloud: as whom the stack's file says, as the program's own provider does
it.

`gcp:project`, `gcp:credentials`, `gcp:accessToken` and `gcp:impersonateServiceAccount`, or the variables GOOGLE_… that
stand for them; what they leave out is found as every tool of Google's finds it (application default credentials).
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
"""Key below `gcp:` → what the official provider reads where a stack's file lacks it."""

PATIENCE: Final = 30
"""Seconds for an answer."""

LOGIN: Final = "`gcloud auth application-default login`"
OFF: Final = frozenset({"SERVICE_DISABLED", "accessNotConfigured"})


class AnswerError(Exception):
    """Google Cloud did not do what it was asked; the message is one line."""

    def __init__(self, asked: str, status: int, answer: Mapping[str, Any]) -> None:
        error = answer.get("error", {})
        details = [*error.get("details", []), *error.get("errors", [])]
        reasons = {one["reason"] for one in details if "reason" in one}
        self.status, self.off = status, bool(reasons & OFF)
        why = "this API is not switched on" if self.off else error.get("message") or f"HTTP {status}"
        super().__init__(f"{asked}: {' '.join(str(why).split())}")


class Google:
    """A stack's project, asked with the stack's own credentials."""

    def __init__(self, region: str, said: Mapping[str, str]) -> None:
        """Raises `RefusedError` where nobody says which project, or as whom."""
        self.region = region
        self.project = setting(said, "project")
        if not self.project:
            raise RefusedError(
                "no project of Google Cloud is named: `pulumi config set gcp:project <id>`, or set GOOGLE_PROJECT"
            )
        self.home = f"projects/{self.project}"
        with explained():
            self.session = AuthorizedSession(credentials(said, self.project))

    def ask(self, service: str, path: str, method: str = "GET", **asked: Any) -> dict[str, Any]:
        """An API's answer: `ask("compute", "projects/p/regions/r")`.

        Raises:
            AnswerError: it refuses.
            RefusedError: it does not know who asks, or is out of reach.
        """
        url = f"https://{service}.googleapis.com/{'compute/' if service == 'compute' else ''}v1/{path}"
        with explained():
            answer = self.session.request(method, url, timeout=PATIENCE, **asked)
        if answer.status_code == 401:
            raise RefusedError(f"Google Cloud does not know these credentials, or they have expired: {LOGIN}")
        found: dict[str, Any] = json.loads(answer.text or "{}") if "json" in answer.headers["Content-Type"] else {}
        if not answer.ok:
            raise AnswerError(f"{method} {service} {path}", answer.status_code, found)
        return found

    def pages(self, service: str, path: str, **parameters: str) -> Iterator[dict[str, Any]]:
        """All of a list. Raises as `ask`."""
        while True:
            yield (page := self.ask(service, path, params=parameters))
            if not (following := page.get("nextPageToken")):
                return
            parameters["pageToken"] = following

    def everywhere(self, kind: str, **parameters: str) -> Iterator[tuple[str, dict[str, Any]]]:
        """Compute Engine's resources of a kind, such as `disks`, each with its place. Raises as `ask`."""
        for page in self.pages("compute", f"{self.home}/aggregated/{kind}", **parameters):
            yield from ((place, one) for place, there in page.get("items", {}).items() for one in there.get(kind, []))

    def clusters(self, stack: str) -> list[dict[str, Any]]:
        """Those of GKE for a stack, whichever state knows of them. Raises as `ask`."""
        try:
            found = self.ask("container", f"{self.home}/locations/-/clusters").get("clusters", [])
        except AnswerError as error:
            if error.off:
                return []
            raise
        return [one for one in found if one.get("resourceLabels", {}).get(CLUSTER_LABEL) == stack]

    @cached_property
    def who(self) -> str:
        """As whom Google knows this desk: a member of its IAM. Not every token tells it."""
        try:
            address = str(self.ask("openidconnect", "userinfo")["email"])
        except (AnswerError, RefusedError, KeyError):
            return "user:<address>"
        return f"{'serviceAccount' if address.endswith('.gserviceaccount.com') else 'user'}:{address}"


def of(engine: Engine) -> Google:
    """A stack's. Raises `RefusedError`, and `EngineError` where its settings cannot be."""
    return Google(configuration.settings(engine).region, configuration.of(engine, "gcp"))


def setting(said: Mapping[str, str], key: str) -> str | None:
    """As the provider finds it."""
    return said.get(key) or next((found for name in VARIABLES[key] if (found := os.environ.get(name))), None)


def credentials(said: Mapping[str, str], project: str) -> Any:
    """Those that the official provider would take."""
    if token := setting(said, "accessToken"):
        found: Any = Token(contents(token))
    elif given := setting(said, "credentials"):
        found, _ = google.auth.load_credentials_from_dict(json.loads(contents(given)), scopes=SCOPES)
    else:
        found, _ = google.auth.default(scopes=SCOPES)
    if account := setting(said, "impersonateServiceAccount"):
        delegates = json.loads(said.get("impersonateServiceAccountDelegates", "[]"))
        found = impersonated_credentials.Credentials(found, account, SCOPES, delegates)
    if said.get("userProjectOverride") == "true":
        found = found.with_quota_project(said.get("billingProject") or project)
    return found


def contents(text: str) -> str:
    """Of a file, where the text names one."""
    if text.lstrip().startswith("{"):
        return text
    path = Path(text).expanduser()
    return path.read_text().strip() if path.is_file() else text


@contextmanager
def explained() -> Iterator[None]:
    """Within this, Google not knowing who asks is a refusal that says what to do."""
    try:
        yield
    except DefaultCredentialsError:
        raise RefusedError(
            f"no credentials for Google Cloud: log in ({LOGIN}), or name a key file with GOOGLE_CREDENTIALS or"
            " gcp:credentials in the stack's file"
        ) from None
    except RefreshError as error:
        raise RefusedError(f"the login for Google Cloud has expired or is refused ({first(error)}): {LOGIN}") from None
    except json.JSONDecodeError:
        raise RefusedError("gcp:credentials or GOOGLE_CREDENTIALS: neither a key file's path nor its JSON") from None
    except (GoogleAuthError, RequestException) as error:
        raise RefusedError(f"Google Cloud: {first(error)}") from None


def first(error: Exception) -> str:
    """An error's message, on one line."""
    return " ".join(str(error.args[0] if error.args else error).split())
