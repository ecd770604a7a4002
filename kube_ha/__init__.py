"""Highly available Kubernetes control planes with Pulumi. The components are in `kube_ha.components`."""

from kube_ha import old_members, old_names

__version__ = "0.3.0"

old_names.install({**old_names.RELEASE_0_2, **old_members.MODULES})
old_members.install()
