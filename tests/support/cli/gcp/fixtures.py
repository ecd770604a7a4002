"""A project of Google Cloud in this process: no request leaves it, and each is one that Google's discovery documents
know.
"""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest
from google.auth.credentials import AnonymousCredentials
from requests import PreparedRequest, Response
from requests.adapters import BaseAdapter

from kube_ha.cli.gcp import session
from kube_ha.cli.gcp.session import Google
from tests.emulation.providers.gcp.discovery import Method, check_body, document

NAME = "shop-1234"
REGION = "europe-west1"


def methods(node: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Everything that a document can be asked, by name."""
    for name, method in node.get("methods", {}).items():
        yield f"{path}{name}", method
    for name, resource in node.get("resources", {}).items():
        yield from methods(resource, f"{path}{name}.")


def described(service: str, verb: str, path: str) -> tuple[Method, Mapping[str, Any]]:
    """The method of Google's that a request is."""
    name = f"{service}.v1"
    root = f"/{document(name)['servicePath']}"
    for title, method in methods(document(name)):
        pattern = re.sub(r"\\{\w+\\}", "[^/:]+", re.escape(f"{root}{method.get('flatPath', method['path'])}"))
        if method["httpMethod"] == verb and re.fullmatch(pattern, path):
            return Method(name, title), method
    raise AssertionError(f"Google has no {verb} {service}{path}")


def unknown(service: str, reference: str, answer: Any, at: str = "") -> Iterator[str]:
    """What is in an answer of ours that Google has no word for."""
    schema = document(f"{service}.v1")["schemas"][reference]
    for name, value in answer.items():
        known = schema.get("properties", {}).get(name) or schema.get("additionalProperties")
        if known is None:
            yield f"{at}{name}"
            continue
        items = value if isinstance(value, list) else [value]
        inner = known.get("items", known).get("$ref") or known.get("additionalProperties", {}).get("$ref")
        for item in items if inner else ():
            nested = item.values() if "additionalProperties" in known else [item]
            for one in nested:
                yield from unknown(service, inner, one, f"{at}{name}.")


class Project(BaseAdapter):
    """Answers by method and place; what nobody taught it is not there."""

    def __init__(self) -> None:
        super().__init__()
        self.answers: dict[str, Any] = {}
        self.asked: list[tuple[str, Any]] = []

    def send(self, request: PreparedRequest, *_: Any, **__: Any) -> Response:  # type: ignore[override]
        url = urlsplit(str(request.url))
        service = str(url.hostname).removesuffix(".googleapis.com")
        place = f"{request.method} {service}{url.path}"
        body = json.loads(request.body) if request.body else None
        self.asked.append((place, body))
        status, answer = 404, refused("not found")
        if place in self.answers:
            found = self.answers[place]
            status, answer = found if isinstance(found, tuple) else (200, found)
        if service != "openidconnect":
            method, known = described(service, str(request.method), url.path)
            assert parse_qs(url.query).keys() <= {
                *known.get("parameters", {}),
                *document(method.document)["parameters"],
            }
            assert not [wrong for wrong in check_body(method, body or {}) if "missing" not in wrong[1]]
            assert status != 200 or not list(unknown(service, known["response"]["$ref"], answer))
        response = Response()
        response.status_code, response._content = status, json.dumps(answer).encode()
        response.headers["Content-Type"] = "application/json; charset=UTF-8"
        response.request, response.url = request, str(request.url)
        return response

    def close(self) -> None:
        pass


def refused(message: str, reason: str = "") -> dict[str, Any]:
    """As Google says no."""
    details = [{"@type": "type.googleapis.com/google.rpc.ErrorInfo", "reason": reason}] if reason else []
    return {"error": {"message": message, "details": details}}


class Nobody(AnonymousCredentials):  # type: ignore[misc]
    """Whose login is good for ever."""

    def refresh(self, request: Any) -> None:
        pass


@pytest.fixture
def project(monkeypatch: pytest.MonkeyPatch) -> Project:
    """Empty; whatever asks Google Cloud in a test asks this one."""
    made = Project()
    real = session.AuthorizedSession

    def authorized(_: Any) -> Any:
        asking = real(Nobody())
        asking.mount("https://", made)
        return asking

    monkeypatch.setattr(session, "AuthorizedSession", authorized)
    monkeypatch.setattr(session, "credentials", lambda *_: None)
    return made


@pytest.fixture
def google(project: Project) -> Google:
    return Google(REGION, {"project": NAME})
