"""Highly available Kubernetes control planes with Pulumi. The components are in `kube_ha.components`."""

import sys

if sys.version_info < (3, 15):
    raise ImportError(
        f"kube-ha needs Python 3.15 or newer, but {sys.executable} is {sys.version.split()[0]}. Create the virtual"
        " environment again with a newer Python. In a clone, run `make environment`"
    )

from kube_ha.compat import old_members, old_names

__version__ = "0.5.0"

old_names.install({**old_names.RELEASE_0_2, **old_members.MODULES})
old_members.install()


def install_first_release_names() -> None:
    """Make the top-level packages of 0.1.0, such as `components.settings`, importable."""
    old_names.install(old_names.RELEASE_0_1)
