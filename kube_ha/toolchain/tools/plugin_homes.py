"""Locate the `PULUMI_HOME` directories. Every command needs them, so this module imports no installer."""

from pathlib import Path

from kube_ha.toolchain import cache

NAMES = ("random", "tls")
OWN_PROVIDERS = ("local", "hosts")
"""Providers that the Python package installs as commands. Pulumi cannot download them."""
SHEBANG = "#!/bin/sh\n"


def shared_home() -> Path:
    """Return the `PULUMI_HOME` directory with the official provider plugins. All of the user's kube-ha projects share
    it.
    """
    return cache.root() / "pulumi"


def mock_home(repository: Path) -> Path:
    """Return the `PULUMI_HOME` directory that holds the mock tls and random providers of one git clone.

    The mock providers run the code in that clone, so other clones cannot share them.
    """
    return repository / ".state" / "pulumi"


def has_mocks(repository: Path) -> bool:
    return any(is_mock(mock_home(repository), name) for name in NAMES)


def is_mock(pulumi_home: Path, name: str) -> bool:
    for path in pulumi_home.glob(f"plugins/resource-{name}-v*/pulumi-resource-{name}"):
        with path.open("rb") as executable:
            start = executable.read(4096)
        if start.startswith(SHEBANG.encode()) and start.endswith(f' {name} "$@"\n'.encode()):
            return True
    return False
