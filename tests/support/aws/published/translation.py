"""Translate the inputs of a Pulumi resource to CloudFormation properties."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from tests.support.aws.published.counterparts import COUNTERPARTS, Counterpart
from tests.support.aws.published.recorded_resources import RecordedResource
from tests.support.aws.published.schemas import Schema, resolved, schema_of


def translate(asked: RecordedResource, region: str) -> Translation:
    """Translate a resource to its CloudFormation form."""
    spelling = Translation(COUNTERPARTS.get(asked.type))
    given = {**asked.inputs, "tags": asked.tags} if asked.tags else dict(asked.inputs)
    region = given.pop("region", region)  # This argument selects the endpoint and the schema. It is not sent to AWS.
    if spelling.counterpart is None:
        spelling.unchecked.update(given)
    else:
        spelling.root = schema_of(spelling.counterpart.type, region)
        spelling.place_all(given, "", spelling.root, spelling.properties)
        for theirs, value in spelling.counterpart.added.items():
            spelling.place(value, "", theirs, spelling.root, spelling.properties)
    return spelling


@dataclass
class Translation:
    """The CloudFormation form of a resource, and which of its properties could be translated."""

    counterpart: Counterpart | None
    root: Schema = field(default_factory=dict)
    properties: dict[str, Any] = field(default_factory=dict)
    checked: set[str] = field(default_factory=set)
    """Pulumi paths that have a CloudFormation equivalent."""
    unchecked: set[str] = field(default_factory=set)

    def place_all(self, given: Mapping[str, Any], path: str, schema: Schema, into: dict[str, Any]) -> None:
        """Translate each property of an object and store it in `into`."""
        for name, value in given.items():
            ours = f"{path}.{name}".strip(".")
            theirs = self.find(ours, schema)
            if theirs:
                self.place(value, ours, theirs, schema, into)
            elif isinstance(inner := only(value), dict) and name != "tags":
                # CloudFormation has the properties of this object in its parent.
                self.place_all(inner, ours, schema, into)
            else:
                self.unchecked.add(ours)

    def find(self, ours: str, schema: Schema) -> str | None:
        """Return the CloudFormation path of a property, or None."""
        assert self.counterpart
        if ours in self.counterpart.spelt:
            return self.counterpart.spelt[ours]
        owner, _, name = f".{ours}".rpartition(".")
        known = {normalise(word): word for word in schema.get("properties", {})}
        for word in (
            name,
            f"{name}Name",
            f"{owner.rpartition('.')[2]}{name}",
            *(f"{title}{name}" for title in self.titles),
        ):
            if normalise(word) in known:
                return known[normalise(word)]
        within = self.counterpart.within
        if within and schema is self.root:
            found = self.find(ours, self.inside(schema, within))
            return found and f"{within}.{found}"
        return None

    @property
    def titles(self) -> Iterator[str]:
        """Yield the prefixes that CloudFormation may add to a property name, as in VolumeType for a volume's `type`."""
        assert self.counterpart
        title = self.counterpart.type.rpartition("::")[2]
        yield from (title, title.removeprefix("Backup"), "Log")

    def inside(self, schema: Schema, name: str) -> Schema:
        """Return the schema of a property or, for a list, the schema of its items."""
        found = resolved(schema["properties"][name], self.root)
        return resolved(found["items"], self.root) if "items" in found else found

    def place(self, value: Any, ours: str, theirs: str, schema: Schema, into: dict[str, Any]) -> None:
        """Store a property at its CloudFormation path, creating parent objects as needed."""
        *parents, last = theirs.split(".")
        for name in parents:
            listed = "items" in resolved(schema["properties"][name], self.root)
            found = into.setdefault(name, [{}] if listed else {})
            into, schema = found[0] if listed else found, self.inside(schema, name)
        into[last] = self.convert(value, ours, resolved(schema["properties"][last], self.root))

    def convert(self, value: Any, ours: str, schema: Schema) -> Any:
        """Convert a value to the type that CloudFormation expects."""
        kinds = schema.get("type", "object" if "properties" in schema else "")
        match value:
            case _ if "array" in kinds:
                items = resolved(schema.get("items", {}), self.root)
                return [self.convert(item, ours, items) for item in listed(value, items)]
            case str() if "string" not in kinds and value[:1] == "{":
                return self.convert(json.loads(value), ours, schema)
            case dict() if schema.get("properties"):
                converted: dict[str, Any] = {}
                self.place_all(value, ours, schema, converted)
                return converted
            case [first, *_]:  # CloudFormation takes a single item, so check the first
                return self.convert(first, ours, schema)
        self.checked.add(ours)
        if value in ("true", "false") and "boolean" in kinds:
            return value == "true"
        return str(value) if kinds == "string" else value


def only(value: Any) -> Any:
    """Unwrap a single-item list, which is how the official provider represents a block."""
    return value[0] if isinstance(value, list) and len(value) == 1 else value


def listed(value: Any, items: Schema) -> list[Any]:
    """Convert a Pulumi map or single object to a CloudFormation list."""
    if isinstance(value, dict):
        key = next((word for word in ("Key", "Name") if {word, "Value"} == set(items.get("properties", {}))), None)
        return [{key: name, "Value": item} for name, item in value.items()] if key else [value]
    return value if isinstance(value, list) else [value]


def normalise(word: str) -> str:
    """Normalise a name by ignoring case and a plural ending."""
    return word.lower().removesuffix("s")
