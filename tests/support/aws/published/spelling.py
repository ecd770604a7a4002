"""A resource of Pulumi's in CloudFormation's words."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from tests.support.aws.published.asked import Asked
from tests.support.aws.published.counterparts import COUNTERPARTS, Counterpart
from tests.support.aws.published.schemas import Schema, resolved, schema_of


def spell(asked: Asked, region: str) -> "Spelling":
    """The resource as CloudFormation takes it."""
    spelling = Spelling(COUNTERPARTS.get(asked.type))
    given = {**asked.inputs, "tags": asked.tags} if asked.tags else asked.inputs
    if spelling.counterpart is None:
        spelling.unchecked.update(given)
    else:
        spelling.root = schema_of(spelling.counterpart.type, region)
        spelling.place_all(given, "", spelling.root, spelling.properties)
        for theirs, value in spelling.counterpart.added.items():
            spelling.place(value, "", theirs, spelling.root, spelling.properties)
    return spelling


@dataclass
class Spelling:
    """One resource, and what could be said of it."""

    counterpart: Counterpart | None
    root: Schema = field(default_factory=dict)
    properties: dict[str, Any] = field(default_factory=dict)
    checked: set[str] = field(default_factory=set)
    """Pulumi's paths that CloudFormation has a word for."""
    unchecked: set[str] = field(default_factory=set)

    def place_all(self, given: Mapping[str, Any], path: str, schema: Schema, into: dict[str, Any]) -> None:
        """Put each property of an object where CloudFormation has it."""
        for name, value in given.items():
            ours = f"{path}.{name}".strip(".")
            theirs = self.find(ours, schema)
            if theirs:
                self.place(value, ours, theirs, schema, into)
            elif isinstance(inner := only(value), dict) and name != "tags":
                # An object whose properties CloudFormation has in its owner.
                self.place_all(inner, ours, schema, into)
            else:
                self.unchecked.add(ours)

    def find(self, ours: str, schema: Schema) -> str | None:
        """CloudFormation's word for a property of an object."""
        assert self.counterpart
        if ours in self.counterpart.spelt:
            return self.counterpart.spelt[ours]
        owner, _, name = f".{ours}".rpartition(".")
        known = {plain(word): word for word in schema.get("properties", {})}
        for word in (
            name,
            f"{name}Name",
            f"{owner.rpartition('.')[2]}{name}",
            *(f"{title}{name}" for title in self.titles),
        ):
            if plain(word) in known:
                return known[plain(word)]
        within = self.counterpart.within
        if within and schema is self.root:
            found = self.find(ours, self.inside(schema, within))
            return found and f"{within}.{found}"
        return None

    @property
    def titles(self) -> Iterator[str]:
        """What CloudFormation may put before a property: `Type` of a volume is its VolumeType."""
        assert self.counterpart
        title = self.counterpart.type.rpartition("::")[2]
        yield from (title, title.removeprefix("Backup"), "Log")

    def inside(self, schema: Schema, name: str) -> Schema:
        """The schema of an object's property; of a list, that of its items."""
        found = resolved(schema["properties"][name], self.root)
        return resolved(found["items"], self.root) if "items" in found else found

    def place(self, value: Any, ours: str, theirs: str, schema: Schema, into: dict[str, Any]) -> None:
        """Put one property there, making the objects on the way."""
        *way, last = theirs.split(".")
        for name in way:
            listed = "items" in resolved(schema["properties"][name], self.root)
            found = into.setdefault(name, [{}] if listed else {})
            into, schema = found[0] if listed else found, self.inside(schema, name)
        into[last] = self.convert(value, ours, resolved(schema["properties"][last], self.root))

    def convert(self, value: Any, ours: str, schema: Schema) -> Any:
        """A value in the form that CloudFormation takes."""
        kinds = schema.get("type", "object" if "properties" in schema else "")
        match value:
            case _ if "array" in kinds:
                items = resolved(schema.get("items", {}), self.root)
                return [self.convert(item, ours, items) for item in listed(value, items)]
            case str() if "string" not in kinds and value[:1] == "{":
                return self.convert(json.loads(value), ours, schema)
            case dict() if schema.get("properties"):
                made: dict[str, Any] = {}
                self.place_all(value, ours, schema, made)
                return made
            case [first, *_]:  # one for each, of which the first is as good as any
                return self.convert(first, ours, schema)
        self.checked.add(ours)
        if value in ("true", "false") and "boolean" in kinds:
            return value == "true"
        return str(value) if kinds == "string" else value


def only(value: Any) -> Any:
    """The one item of a list, which is how the blocks of the official provider come."""
    return value[0] if isinstance(value, list) and len(value) == 1 else value


def listed(value: Any, items: Schema) -> list[Any]:
    """Items of a list, which is a map or a single object in Pulumi."""
    if isinstance(value, dict):
        key = next((word for word in ("Key", "Name") if {word, "Value"} == set(items.get("properties", {}))), None)
        return [{key: name, "Value": item} for name, item in value.items()] if key else [value]
    return value if isinstance(value, list) else [value]


def plain(word: str) -> str:
    """A name without what the two write differently."""
    return word.lower().removesuffix("s")
