"""Collect the errors of many settings, so that one preview reports all of them."""

from collections.abc import Iterator
from contextlib import contextmanager

from kube_ha.settings.stack import NAMESPACE, SettingsError


class Problems:
    def __init__(self) -> None:
        self.lines: list[str] = []

    def add(self, setting: str, message: str) -> None:
        self.lines.append(f"{NAMESPACE}:{setting}: {message}.")

    @contextmanager
    def of(self, setting: str) -> Iterator[None]:
        """Record a ValueError from the `with` block as an error of `setting`, and continue after the block."""
        try:
            yield
        except ValueError as error:
            self.add(setting, str(error))

    def raise_if_any(self) -> None:
        if self.lines:
            raise SettingsError("\n".join(dict.fromkeys(self.lines)))
