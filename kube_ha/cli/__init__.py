"""Implementation of the `kube-ha` commands that operate on a stack."""

from kube_ha.toolchain import interruption

interruption.end_in_one_line()
