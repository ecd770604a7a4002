"""Derive the arguments of kube-ha's typed Pulumi components from the definitions of the stack settings."""

import ast
import inspect
import textwrap
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from itertools import pairwise
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, Union, get_args, get_origin

from kube_ha.components.unknown_settings import PLACEHOLDERS
from kube_ha.platforms.registry import PLATFORMS, Cloud, Management
from kube_ha.settings.group import Group
from kube_ha.settings.rules.applicability import not_applicable
from kube_ha.settings.stack import Settings

NO_ARGUMENTS: Final = ("cloud", "controlPlane", "network.existing")
"""Stack settings that have no matching component argument.

The component's class determines `cloud` and `controlPlane`. Each platform has its own arguments for an existing
network.
"""


@dataclass(frozen=True)
class Argument:
    name: str
    annotation: str
    description: str
    required: bool = False


Groups = dict[type[Group], list[Argument]]
"""Maps each nested settings class to its component arguments. Each class is listed after the classes nested in it."""


def platform_arguments(cloud: Cloud, management: Management, groups: Groups) -> list[Argument]:
    """Return the arguments of the Pulumi component for one cloud and kind of control plane.

    Some arguments have a nested settings class as their type. Those classes are added to `groups`.
    """
    _, excluded = not_applicable(cloud, management)
    if cloud is Cloud.LOCAL:
        excluded = (*excluded, "region", "allow_substitutes")
    arguments = list(group_arguments(Settings, "", groups, excluded))
    for name, argument in PLATFORMS[cloud, management].network_arguments.items():
        annotation = "OrOutput[OrList[Mapping[str, pulumi.Input[str]]]]" if argument.by_zone else "pulumi.Input[str]"
        arguments.append(Argument(name, annotation, argument.description))
    return arguments


def group_arguments(
    group: type[Group], prefix: str, groups: Groups, excluded: tuple[str, ...] = ()
) -> Iterator[Argument]:
    descriptions = field_docstrings(group)
    for name, field in group.model_fields.items():
        path = f"{prefix}{field.alias}"
        if name in excluded or path in NO_ARGUMENTS:
            continue
        description = descriptions[name]
        has_plain_default = (
            not field.is_required() and field.default_factory is None and field.default not in (None, "")
        )
        if has_plain_default and not isinstance(field.default, Group | tuple) and "Default" not in description:
            default = str(field.default).lower() if isinstance(field.default, bool) else field.default
            description += f" Default: {default}."
        yield Argument(name, annotation_of(field.annotation, path, groups), description, field.is_required())


def annotation_of(hint: Any, path: str, groups: Groups) -> str:
    """Return the type annotation of a component argument, as Python source code.

    `path` is the dotted name of the matching stack setting, and `hint` is that setting's type.
    """
    plain = plain_annotation(hint, path, groups)
    return plain if plain.startswith(("pulumi.Input", "Any")) else f"OrOutput[{plain}]"


def plain_annotation(hint: Any, path: str, groups: Groups) -> str:
    origin, parts = get_origin(hint), get_args(hint)
    if origin in (Annotated, Union, UnionType):
        return plain_annotation(next(part for part in parts if part is not NoneType), path, groups)
    if origin is tuple:
        return f"Sequence[{annotation_of(parts[0], f'{path}.*', groups)}]"
    if origin is Mapping:
        return f"Mapping[str, {annotation_of(parts[1], f'{path}.*', groups)}]"
    if origin is Literal or issubclass(hint, StrEnum):
        return "Literal[{}]".format(", ".join(f'"{value}"' for value in parts or hint))
    if issubclass(hint, Group):
        groups[hint] = list(group_arguments(hint, f"{path}.", groups))
        return str(hint.__name__)
    plain = hint.__name__ if hint in (bool, int, Any) else "str"
    return f"pulumi.Input[{plain}]" if path in PLACEHOLDERS and hint is not Any else plain


def field_docstrings(group: type[Group]) -> dict[str, str]:
    """Return the docstring of each field of a group of settings, also of inherited fields."""
    classes = (cls for cls in reversed(group.__mro__) if issubclass(cls, Group))
    return {name: text for cls in classes for name, text in docstrings(cls).items()}


def docstrings(cls: type) -> dict[str, str]:
    """Return the docstring below each annotated attribute of a class, as one line."""
    (definition,) = ast.parse(textwrap.dedent(inspect.getsource(cls))).body
    assert isinstance(definition, ast.ClassDef)  # noqa: S101 - for the type checker
    return {
        ast.unparse(attribute.target): " ".join(ast.literal_eval(below.value).split())
        for attribute, below in pairwise(definition.body)
        if isinstance(attribute, ast.AnnAssign) and isinstance(below, ast.Expr)
    }
