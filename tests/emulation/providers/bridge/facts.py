"""Facts about the official providers' resource types, from their schemas and plans.

`python -m tests.support.official.facts` generates the files in `generated/`.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Final

FOLDER: Final = Path(__file__).with_name("generated")


@dataclass(frozen=True, kw_only=True)
class Property:
    type: str
    """Pulumi type: `string`, `number`, `boolean`, `map`, `list`, `set` or `object`."""
    computed: bool = False
    """Whether the cloud chooses the value if the program does not set it."""
    default: Any = None
    """Value that the provider plans if the program does not set one."""
    configured: bool = False
    """Whether the default is the provider's own setting of the same name, such as `region`."""
    nullable: bool = False
    """Whether an unset value stays null. Terraform's older plugin SDK stores an empty value instead."""
    json: bool = False
    """Whether the provider normalizes the value as a JSON document."""
    secret: bool = False
    recomputed_by: Sequence[str] = ()
    """Inputs whose change makes this output unknown in the preview of an update. `*` stands for every input."""
    members: Mapping[str, Property] = field(default_factory=dict)
    """Properties of the object, or of each item. Empty for a block that no stack sets."""


Schema = Mapping[str, Property]


@cache
def load(package: str) -> dict[str, Schema]:
    """Return the schema of each type token of a Pulumi package."""
    types = json.loads((FOLDER / f"{package}.json").read_text())
    return {token: nest(paths) for token, paths in types.items()}


def nest(paths: Mapping[str, Any], parent: str = "") -> Schema:
    return {
        path.rpartition(".")[2]: Property(**facts, members=nest(paths, path))
        for path, facts in paths.items()
        if path.rpartition(".")[0] == parent
    }
