"""Drills: tests that inject faults into a cluster, measure the outage that clients see, and judge it against SLOs.

The outage is measured by a client that sends requests on a schedule, without waiting for earlier responses.
"""

from kube_ha.toolchain import interruption

interruption.install_interrupt_hook()
