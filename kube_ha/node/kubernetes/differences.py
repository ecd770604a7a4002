"""How two versions of an object differ, for people: a line for each value, without what changes by itself. Pure."""

import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

HIDDEN: Final = ("data", "stringData", "metadata.annotations")
"""Of a Secret: annotations may hold a copy of all of it."""

BY_ITSELF: Final = ("metadata.managedFields", "metadata.resourceVersion", "metadata.generation")
"""Says only that something else changed."""

COPY: Final = "kubectl.kubernetes.io/last-applied-configuration"

Values = Mapping[str, Any]


def differences(old: Values | None, new: Values | None) -> list[str]:
    """From one version to the next; None is an object that does not exist."""
    before, after = (dict(values(one)) if one else {} for one in (old, new))
    secret = (new or old or {}).get("kind") == "Secret"
    return [
        line(path, before, after, hidden=secret and path.startswith(HIDDEN))
        for path in sorted(before.keys() | after.keys())
        if before.get(path) != after.get(path) or (path in before) != (path in after)
    ]


def line(path: str, before: Values, after: Values, *, hidden: bool) -> str:
    """The change of one value."""
    old, new = ("(hidden)" if hidden else json.dumps(one.get(path), ensure_ascii=False) for one in (before, after))
    if path not in before:
        return f"+ {path}: {new}"
    if path not in after:
        return f"- {path}: {old}"
    return f"  {path}: {'changed (hidden)' if hidden else f'{old} → {new}'}"


def values(one: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Every value with its path. An item of a list is known by its name, where all have one."""
    if path in BY_ITSELF or path.endswith(COPY):
        return
    if isinstance(one, Mapping) and one:
        for name, value in one.items():
            yield from values(value, f"{path}.{name}" if path else name)
    elif isinstance(one, list) and one:
        names = [item.get("name") if isinstance(item, Mapping) else None for item in one]
        known = None not in names and len(set(names)) == len(names)
        for number, item in enumerate(one):
            yield from values(item, f"{path}[{names[number] if known else number}]")
    else:
        yield path, one
