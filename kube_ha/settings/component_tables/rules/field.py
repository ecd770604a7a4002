"""A value in a configuration file, with checks whose errors name its path."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.settings.component_tables import scalars
from kube_ha.settings.text.dotted import dotted

LABEL: Final = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"
SUBDOMAIN: Final = rf"(?=.{{1,253}}$){LABEL}(\.{LABEL})*"


@dataclass(frozen=True)
class Field:
    """A missing field has the value None, and behaves like an empty map, list or string, as it does in Go."""

    value: Any
    path: tuple[str | int, ...] = ()

    def __getitem__(self, name: str) -> Field:
        self.require(self.value is None or isinstance(self.value, Mapping), "must be a map")
        return Field((self.value or {}).get(name), (*self.path, name))

    def __iter__(self) -> Iterator[Field]:
        self.require(self.value is None or isinstance(self.value, list | tuple), "must be a list")
        return (Field(item, (*self.path, index)) for index, item in enumerate(self.value or ()))

    def __bool__(self) -> bool:
        return bool(self.value)

    def entries(self) -> Iterator[tuple[str, Field]]:
        return ((name, self[name]) for name in self.value or ())

    @property
    def text(self) -> str:
        self.require(self.value is None or isinstance(self.value, str), "must be a string")
        return self.value or ""

    @property
    def seconds(self) -> float:
        return scalars.nanoseconds(self.value or "0") / 1e9

    def require(self, condition: object, rule: str) -> None:
        if not condition:
            raise ValueError(f"the field {dotted(self.path)} {rule}")

    def required(self) -> Field:
        self.require(self.value, "is required")
        return self

    def one_of(self, *choices: str) -> None:
        """Require one of `choices`. The choice "" makes the field optional."""
        self.require(self.text in choices, f"must be one of {', '.join(filter(None, choices))}")

    def between(self, low: int, high: int | None = None) -> None:
        """Require a number in a range, if the field is set."""
        is_valid = self.value is None or (low <= self.value and (high is None or self.value <= high))
        self.require(is_valid, f"must be at least {low}" if high is None else f"must be from {low} to {high}")

    def matches(self, pattern: str, description: str) -> None:
        self.require(re.fullmatch(pattern, self.text), f"must be {description}")

    def exactly_one(self, first: str, second: str, *, optional: bool = False) -> None:
        count = bool(self[first]) + bool(self[second])
        self.require(count == 1 or (optional and not count), f"needs either `{first}` or `{second}`, but not both")

    def holds_certificates(self, pem: bytes) -> None:
        from cryptography import x509  # noqa: PLC0415 - slow to import, and most stacks have no certificates

        try:
            x509.load_pem_x509_certificates(pem)
        except ValueError:
            self.require(None, "must hold PEM certificates, which start with -----BEGIN CERTIFICATE-----")


def unique(fields: Iterable[Field]) -> None:
    """Require that the fields which are set have different values."""
    seen: Collection[object] = ()
    for field in filter(None, fields):
        field.require(field.value not in seen, "repeats an earlier entry")
        seen = (*seen, field.value)
