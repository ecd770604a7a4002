"""Drills inject faults, measure the client-visible outage with an open-loop probe, and give a verdict."""

from kube_ha.toolchain import interruption

interruption.install_interrupt_hook()
