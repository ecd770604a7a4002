"""Explains why a name is not in a table."""

import difflib
import re
from collections.abc import Callable, Collection, Mapping
from typing import Any

from kube_ha.settings.component_tables.tables import MINOR_VERSIONS, load, tested_minor

Names = Callable[[Mapping[str, Any]], Collection[str]]
"""Function that returns the valid names in a table."""


def suggestion(name: str, known: Collection[str]) -> str:
    """Return a sentence with the closest known name, to append to an error, or "" if no name is similar."""
    by_letters = {letters(candidate): candidate for candidate in known}
    close = difflib.get_close_matches(letters(name), by_letters, n=1, cutoff=0.75)
    return f". The closest name is {by_letters[close[0]]}" if close else ""


def letters(name: str) -> str:
    return re.sub("[-_]", "", name).lower()


def other_version(product: str, version: str, name: str, names: Names) -> str:
    """Return "was removed in …" or "needs … or newer" if another supported version has the name, or ""."""
    versions = MINOR_VERSIONS[product]
    having = [index for index, other in enumerate(versions) if name in names(load(product, other))]
    if not having:
        return ""
    if having[-1] < versions.index(tested_minor(version)):
        return f"needs {product} {versions[having[-1]]} or newer"
    return f"was removed in {product} {versions[having[0] - 1]}"


def require(product: str, version: str, noun: str, name: str, names: Names) -> None:
    """Raise ValueError unless the version's table has the name. `noun` is a word such as "feature gate"."""
    known = names(load(product, version))
    if name in known:
        return
    if reason := other_version(product, version, name, names):
        raise ValueError(f"the {noun} {name} {reason}")
    raise ValueError(f"there is no {noun} {name} in {product} {tested_minor(version)}{suggestion(name, known)}")
