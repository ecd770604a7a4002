"""Validate requests offline against the discovery documents in google-api-python-client.

The documents define required and read-only properties, enums, patterns, types and formats. Other rules that appear only
in description text are not checked.
"""

import base64
import json
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import googleapiclient.discovery_cache

from kube_ha.offline.plugins.mock_provider import UNKNOWN

DOCUMENTS: Final = Path(googleapiclient.discovery_cache.__file__).parent / "documents"

Place = tuple[str | int, ...]
"""Path to a value in a request."""
Schema = Mapping[str, Any]
Violation = tuple[Place, str]
"""Path to an invalid value, and the reason."""

REQUIRED: Final = re.compile(r"required[.:]", re.IGNORECASE)
OUTPUT_ONLY: Final = re.compile(r"\[?output[ -]only[\].]", re.IGNORECASE)
"""Description prefix of read-only properties. The documents do not flag all required and read-only properties."""


@dataclass(frozen=True)
class Method:
    document: str
    """Document name and version, such as `container.v1`."""
    name: str
    """Method name, such as `projects.locations.clusters.create`."""

    def __str__(self) -> str:
        return f"{self.document} {self.name}"


@cache
def document(name: str) -> Mapping[str, Any]:
    definition: Mapping[str, Any] = json.loads((DOCUMENTS / f"{name}.json").read_text())
    return definition


def method_definition(method: Method) -> Mapping[str, Any]:
    *resources, name = method.name.split(".")
    node = document(method.document)
    for resource in resources:
        node = node["resources"][resource]
    definition: Mapping[str, Any] = node["methods"][name]
    return definition


def check_body(method: Method, body: Any) -> Iterator[Violation]:
    request = method_definition(method).get("request")
    if request is None:
        if body:
            yield (next(iter(body)),), f"{method} has no body"
        return
    yield from check(method, {"$ref": request["$ref"]}, body, ())


def check_parameters(method: Method, parameters: Mapping[str, str]) -> Iterator[Violation]:
    known = method_definition(method).get("parameters", {})
    for name, parameter in known.items():
        if parameter.get("required") and name not in parameters:
            yield (name,), f"missing; required by {method}"
    for name, value in parameters.items():
        if name not in known:
            yield (name,), f"{method} has no parameter {name}"
        else:
            yield from check(method, known[name], value, (name,))


def check(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    if value == UNKNOWN:
        return
    if "$ref" in schema:
        schema = document(method.document)["schemas"][schema["$ref"]]
    checker = TYPES.get(schema.get("type", "any"))
    if checker:
        yield from checker(method, schema, value, path)


def check_object(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    if not isinstance(value, dict):
        yield path, f"got {value!r}; expected an object"
        return
    properties = schema.get("properties", {})
    additional = schema.get("additionalProperties")
    for name, item in value.items():
        if name in properties:
            if is_read_only(properties[name]):
                yield (*path, name), "read-only: Google Cloud sets it; remove it from the inputs"
            yield from check(method, properties[name], item, (*path, name))
        elif additional:
            yield from check(method, additional, item, (*path, name))
        else:
            yield (
                (*path, name),
                f"no such property of {schema.get('id', 'this object')}; accepted: {', '.join(sorted(properties))}",
            )
    for name, item in properties.items():
        if name not in value and is_required(item, method):
            yield (*path, name), f"missing; required by {schema.get('id')}"


def check_array(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    if not isinstance(value, list):
        yield path, f"got {value!r}; expected a list"
        return
    for index, item in enumerate(value):
        yield from check(method, schema["items"], item, (*path, index))


def check_string(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    is_integer = schema.get("format") in ("int64", "uint64") and isinstance(value, int) and not isinstance(value, bool)
    if not isinstance(value, str) and not is_integer:
        yield path, f"got {value!r}; expected a string"
        return
    text = str(value)
    accepted = schema.get("enum")
    if accepted and text not in accepted:
        yield path, f"got {text!r}; accepted: {', '.join(accepted)}"
    pattern = schema.get("pattern")
    if pattern and not re.fullmatch(pattern, text):
        yield path, f"got {text!r}; it does not match {pattern}"
    format_ = FORMATS.get(schema.get("format", ""))
    if format_ and not format_(text):
        yield path, f"got {text!r}; expected the format {schema['format']}"


def check_integer(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    low, high = RANGES.get(schema.get("format", ""), RANGES["int32"])
    if not isinstance(value, int) or isinstance(value, bool) or not low <= value <= high:
        yield path, f"got {value!r}; expected an integer from {low} to {high}"


def check_number(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    if not isinstance(value, int | float) or isinstance(value, bool):
        yield path, f"got {value!r}; expected a number"


def check_boolean(method: Method, schema: Schema, value: Any, path: Place) -> Iterator[Violation]:
    if not isinstance(value, bool):
        yield path, f"got {value!r}; accepted: true, false"


def is_read_only(schema: Schema) -> bool:
    return bool(schema.get("readOnly") or OUTPUT_ONLY.match(schema.get("description", "")))


def is_required(schema: Schema, method: Method) -> bool:
    required_by = schema.get("annotations", {}).get("required", ())
    method_id = f"{method.document.split('.')[0]}.{method.name}"
    return method_id in required_by or bool(REQUIRED.match(schema.get("description", "")))


def is_base64(text: str) -> bool:
    try:
        base64.b64decode(text, validate=True)
    except ValueError:
        return False
    return True


def matches(pattern: str) -> Callable[[str], bool]:
    return lambda text: re.fullmatch(pattern, text) is not None


FORMATS: Final[Mapping[str, Callable[[str], bool]]] = {
    "google-duration": matches(r"-?\d+(\.\d{1,9})?s"),
    "google-datetime": matches(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)"),
    "google-fieldmask": matches(r"[\w.,]+"),
    "byte": is_base64,
    "int64": matches(r"-?\d{1,19}"),
    "uint64": matches(r"\d{1,20}"),
}

RANGES: Final = {"int32": (-(2**31), 2**31 - 1), "uint32": (0, 2**32 - 1)}

TYPES: Final = {
    "object": check_object,
    "array": check_array,
    "string": check_string,
    "integer": check_integer,
    "number": check_number,
    "boolean": check_boolean,
}
