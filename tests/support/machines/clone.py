"""A clone of this repository with its own stacks and local cloud, so that tests do not touch a developer's stacks."""

import shutil
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Final

REPOSITORY: Final = Path(__file__).resolve().parents[3]
NOT_CLONED: Final = (".git", ".venv", ".state", "*_cache", "__pycache__", ".hypothesis", "build")


@dataclass(frozen=True)
class StackDeclaration:
    """The settings of one stack in the clone."""

    name: str
    scenario: str
    cidr: str
    workers: int = 0


PRODUCTION: Final = StackDeclaration("acceptance", "production", "10.196.0.0/16")
CRITICAL: Final = StackDeclaration("acceptance-critical", "critical", "10.197.0.0/16")
DEVELOPMENT: Final = StackDeclaration("acceptance-development", "development", "10.198.0.0/16")
SUCCESSOR: Final = StackDeclaration("acceptance-successor", "development", "10.199.0.0/16")
"""The stack into which a snapshot of another cluster is restored."""
WORKERS: Final = StackDeclaration("acceptance-workers", "development", "10.200.0.0/16", workers=1)
"""The stack that runs applications."""
ALL: Final = (PRODUCTION, CRITICAL, DEVELOPMENT, SUCCESSOR, WORKERS)


def make(folder: Path) -> None:
    """Copy the working tree to `folder`, link the current Python environment, and declare all stacks."""
    shutil.copytree(REPOSITORY, folder, ignore=shutil.ignore_patterns(*NOT_CLONED))
    (folder / ".venv").symlink_to(sys.prefix)
    for stack in ALL:
        declare(folder, stack)


def declare(folder: Path, stack: StackDeclaration, labels: str = "{}") -> None:
    """Write a stack's settings file. `labels` are the node labels of its workers."""
    workers = f"[{{name: general, count: {stack.workers}, labels: {labels}}}]" if stack.workers else "[]"
    (folder / f"stacks/Pulumi.{stack.name}.yaml").write_text(
        "config:\n"
        "  kube-ha:cloud: local\n"
        f"  kube-ha:scenario: {stack.scenario}\n"
        f"  kube-ha:network: {{cidr: {stack.cidr}}}\n"
        f"  kube-ha:workers: {workers}\n"
    )
