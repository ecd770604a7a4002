"""An in-process fake of a Google Cloud project. It validates each request against Google's discovery documents."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest
from google.auth.credentials import AnonymousCredentials
from requests import PreparedRequest, Response
from requests.adapters import BaseAdapter

from kube_ha.operations.clouds.gcp import session
from kube_ha.operations.clouds.gcp.session import Google
from tests.emulation.providers.gcp.discovery import Method, check_body, document

NAME = "shop-1234"
REGION = "europe-west1"


def methods(node: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the name and definition of each method in a discovery document."""
    for name, method in node.get("methods", {}).items():
        yield f"{path}{name}", method
    for name, resource in node.get("resources", {}).items():
        yield from methods(resource, f"{path}{name}.")


def find_method(service: str, verb: str, path: str) -> tuple[Method, Mapping[str, Any]]:
    """Return the API method that matches a request."""
    name = f"{service}.v1"
    root = f"/{document(name)['servicePath']}"
    for title, method in methods(document(name)):
        pattern = re.sub(r"\\{\w+\\}", "[^/:]+", re.escape(f"{root}{method.get('flatPath', method['path'])}"))
        if method["httpMethod"] == verb and re.fullmatch(pattern, path):
            return Method(name, title), method
    raise AssertionError(f"Google has no {verb} {service}{path}")


def unknown_fields(service: str, reference: str, answer: Any, at: str = "") -> Iterator[str]:
    """Yield the fields of a fake response that are not in Google's schema."""
    schema = document(f"{service}.v1")["schemas"][reference]
    for name, value in answer.items():
        definition = schema.get("properties", {}).get(name) or schema.get("additionalProperties")
        if definition is None:
            yield f"{at}{name}"
            continue
        items = value if isinstance(value, list) else [value]
        inner = definition.get("items", definition).get("$ref") or definition.get("additionalProperties", {}).get(
            "$ref"
        )
        for item in items if inner else ():
            nested = item.values() if "additionalProperties" in definition else [item]
            for child in nested:
                yield from unknown_fields(service, inner, child, f"{at}{name}.")


class Project(BaseAdapter):
    """HTTP adapter that returns the configured response for a method and path, or 404."""

    def __init__(self) -> None:
        super().__init__()
        self.answers: dict[str, Any] = {}
        self.asked: list[tuple[str, Any]] = []

    def send(self, request: PreparedRequest, *_: Any, **__: Any) -> Response:  # type: ignore[override]
        url = urlsplit(str(request.url))
        service = str(url.hostname).removesuffix(".googleapis.com")
        request_key = f"{request.method} {service}{url.path}"
        body = json.loads(request.body) if request.body else None
        self.asked.append((request_key, body))
        status, answer = 404, error_body("not found")
        if request_key in self.answers:
            configured = self.answers[request_key]
            status, answer = configured if isinstance(configured, tuple) else (200, configured)
        if service != "openidconnect":
            method, definition = find_method(service, str(request.method), url.path)
            assert parse_qs(url.query).keys() <= {
                *definition.get("parameters", {}),
                *document(method.document)["parameters"],
            }
            assert not [error for error in check_body(method, body or {}) if "missing" not in error[1]]
            assert status != 200 or not list(unknown_fields(service, definition["response"]["$ref"], answer))
        response = Response()
        response.status_code, response._content = status, json.dumps(answer).encode()
        response.headers["Content-Type"] = "application/json; charset=UTF-8"
        response.request, response.url = request, str(request.url)
        return response

    def close(self) -> None:
        pass


def error_body(message: str, reason: str = "") -> dict[str, Any]:
    """Return an error body in Google's format."""
    details = [{"@type": "type.googleapis.com/google.rpc.ErrorInfo", "reason": reason}] if reason else []
    return {"error": {"message": message, "details": details}}


class FakeCredentials(AnonymousCredentials):  # type: ignore[misc]
    """Credentials that never expire."""

    def refresh(self, request: Any) -> None:
        pass


@pytest.fixture
def project(monkeypatch: pytest.MonkeyPatch) -> Project:
    """Return an empty fake project that receives all Google Cloud requests of the test."""
    fake = Project()
    real = session.open_session

    def authorized(_: Any) -> Any:
        http_session = real(FakeCredentials())
        http_session.mount("https://", fake)
        return http_session

    monkeypatch.setattr(session, "open_session", authorized)
    monkeypatch.setattr(session, "credentials", lambda *_: None)
    return fake


@pytest.fixture
def google(project: Project) -> Google:
    return Google(REGION, {"project": NAME})
