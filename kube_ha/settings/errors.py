"""Errors in a stack's settings, a line each: the key, the given value, and the accepted ones."""

import json
from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from pydantic import BaseModel, ValidationError
from pydantic.fields import FieldInfo

from kube_ha.settings.group import Group


def lines(error: ValidationError, settings: type[Group], namespace: str) -> list[str]:
    """One line per problem, such as `kube-ha:etcd.members: got 'four'; input should be a valid integer.`

    Args:
        error: what pydantic found.
        settings: the group at the top.
        namespace: of the stack's keys.
    """
    return [line(problem, settings, namespace) for problem in error.errors()]


def line(problem: Any, settings: type[Group], namespace: str) -> str:
    """One problem, as pydantic tells it, in the words of a stack file."""
    key = "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in problem["loc"])[1:]
    said = words(problem, settings)
    return f"{namespace}:{key}: {said}." if key else f"{namespace}:{said}."  # a rule over several keys names its own


def words(problem: Any, settings: type[Group]) -> str:
    """The given value and the accepted ones."""
    path = problem["loc"]
    message = str(problem["msg"]).removeprefix("Value error, ")
    match problem["type"]:
        case "missing":
            return f"missing; {accepted(path, settings)}"
        case "extra_forbidden":
            return nested(path, settings) or f"no such setting; accepted: {names(settings, path[:-1])}"
        case "string_type" if not isinstance(problem["input"], dict | list):
            return unquoted(problem["input"])
        case "tuple_type" if isinstance(problem["input"], dict):
            return "expected a list; write a dash before each entry"
        case _ if isinstance(problem["input"], dict | BaseModel):
            return message
        case "model_type":
            message = f"expected a group of settings: {names(settings, path)}"
        case "dict_type":
            message = "expected names with a value each"
        case "tuple_type":
            message = f"expected a list, such as [{problem['input']}]"
        case "too_short":
            message = "expected at least one; remove it to use the default"
        case "ip_v4_network":
            message = "expected an IPv4 range by its first address, such as 10.77.0.0/16"
    got = json.dumps(problem["input"]) if isinstance(problem["input"], bool) else repr(problem["input"])
    return f"got {got}; {message[0].lower()}{message[1:]}"


def unquoted(value: Any) -> str:
    """Of what YAML does not take for text: 00420 is 272 to it, 1.10 is 1.1, and yes is true."""
    if value is None:
        return 'got nothing; write "" for an empty text'
    return f"without quotes YAML reads it as {json.dumps(value)}; put it in quotes"


def nested(path: tuple[int | str, ...], settings: type[Group]) -> str | None:
    """How to write a setting of a group whose key was typed as messages and pages name it; None where it is none."""
    group, _, key = str(path[-1]).partition(".")
    if not key or group not in fields(group_at(settings, path[:-1])):
        return None
    return f"write `{group}:` and, indented below it, `{key}:`; or use `pulumi config set --path`"


def accepted(path: tuple[int | str, ...], settings: type[Group]) -> str:
    """The values that a required setting accepts."""
    field = fields(group_at(settings, path[:-1])).get(str(path[-1]))
    if field is not None and isinstance(field.annotation, type) and issubclass(field.annotation, StrEnum):
        return f"accepted: {', '.join(field.annotation)}"
    return "it has no default"


def names(settings: type[Group], path: tuple[int | str, ...]) -> str:
    """The names of the settings in the group at `path`."""
    return ", ".join(sorted(fields(group_at(settings, path))))


def group_at(settings: type[Group], path: tuple[int | str, ...]) -> type[Group] | None:
    """The group of settings at `path`; None where a plain value is."""
    group: type[Group] | None = settings
    for part in path:
        if isinstance(part, int):  # of a list: its groups are alike
            continue
        field = fields(group).get(str(part))
        annotations = [] if field is None else [field.annotation, *getattr(field.annotation, "__args__", ())]
        group = next((one for one in annotations if isinstance(one, type) and issubclass(one, Group)), None)
    return group


def fields(group: type[Group] | None) -> Mapping[str, FieldInfo]:
    """The settings of a group by their name in a stack file."""
    return {} if group is None else {str(field.alias): field for field in group.model_fields.values()}
