"""Drills: faults, open-loop probes and a verdict on the client-visible outage."""

from kube_ha.toolchain import interruption

interruption.end_in_one_line()
