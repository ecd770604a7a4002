"""Validate resource properties against the CloudFormation schemas in cfn-lint."""

import json
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import regex
from jsonschema import Draft7Validator
from jsonschema.exceptions import ValidationError
from jsonschema.validators import extend

Schema = Mapping[str, Any]


def schema_directory() -> Path:
    """Return cfn-lint's schema directory without importing the package, which takes seconds."""
    found = find_spec("cfnlint")
    assert found and found.origin, "cfn-lint is missing; install the dev dependency group"
    return Path(found.origin).parent / "data" / "schemas"


@cache
def published_in(region: str) -> Mapping[str, str]:
    """Return a map from each resource type in a region to the name of its schema file."""
    found: dict[str, str] = json.loads((schema_directory() / "providers" / f"{region}.json").read_text())
    return found


@cache
def schema_of(kind: str, region: str) -> Schema:
    """Return the schema of a resource type in a region."""
    found: Schema = json.loads((schema_directory() / "resources" / f"{published_in(region)[kind]}.json").read_text())
    return found


def resolved(schema: Schema, root: Schema) -> Schema:
    """Follow `$ref` and return the referenced schema."""
    while "$ref" in schema:
        found: Any = root
        for part in schema["$ref"].split("/")[1:]:
            found = found[part]
        schema = found
    return schema


def matches(validator: Any, pattern: str, value: Any, schema: Any) -> Iterator[ValidationError]:
    """Validate `pattern` with the regex module, because `re` does not support AWS's dialect."""
    if isinstance(value, str) and not regex.search(pattern, value):
        yield ValidationError(f"what matches {pattern}")


def exactly_one(validator: Any, names: list[str], value: Any, schema: Any) -> Iterator[ValidationError]:
    if isinstance(value, dict) and len(given := [name for name in names if name in value]) != 1:
        yield ValidationError(f"exactly one of {', '.join(names)}, not {', '.join(given) or 'none'}")


def excluded(validator: Any, others: Mapping[str, list[str]], value: Any, schema: Any) -> Iterator[ValidationError]:
    for name, without in others.items():
        if isinstance(value, dict) and name in value and (given := [other for other in without if other in value]):
            yield ValidationError(f"{name} without {', '.join(given)}")


Validator = extend(Draft7Validator, {"pattern": matches, "requiredXor": exactly_one, "dependentExcluded": excluded})
"""JSON Schema validator with CloudFormation's additional keywords."""


def schema_errors(kind: str, region: str, properties: Mapping[str, Any]) -> Iterator[ValidationError]:
    """Yield the schema violations in a resource's properties."""
    yield from Validator(schema_of(kind, region)).iter_errors(properties)
