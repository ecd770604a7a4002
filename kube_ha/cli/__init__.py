"""Implementation of the `kube-ha` commands that operate on a stack."""

from kube_ha.toolchain import interruption

interruption.install_interrupt_hook()
