"""Read the agents' logs from the machine consoles."""

import re
from itertools import groupby
from typing import Final

from tests.support.machines.stack import Stack, eventually

ROW: Final = re.compile(r"kube-ha etcd: membership row (\d)")
DECISION_SECONDS: Final = 240.0
"""Longer than the three minutes after which the cluster lock of a dead holder expires."""


def incarnations(stack: Stack, machine: str) -> list[str]:
    """Return the console output of each incarnation, oldest first. A very long console has lost its beginning."""
    return re.split(rf"--- {machine}, incarnation \d+.*", stack.console(machine))


def rows(printed: str) -> list[int]:
    """Return the membership rows that the agent chose, without consecutive duplicates."""
    return [int(row) for row, _ in groupby(ROW.findall(printed))]


def current_rows(stack: Stack, machine: str) -> list[int]:
    """Return the membership rows that the machine's current incarnation chose."""
    return rows(incarnations(stack, machine)[-1])


def await_row(stack: Stack, machine: str, row: int) -> None:
    """Wait until the machine's current incarnation has chosen the membership row."""
    eventually(lambda: row in current_rows(stack, machine), lambda: stack.console(machine)[-3000:], DECISION_SECONDS)
