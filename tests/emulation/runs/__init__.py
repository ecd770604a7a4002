"""Emulated runs: test the whole lifecycle of a cloud stack without a cloud account.

An emulated run uses the real Pulumi engine and program, with mock providers that reject what the cloud would reject.
Start one with `kube-ha emulate --stack prod-aws`.
"""

from kube_ha.toolchain import interruption

interruption.install_interrupt_hook()
