"""`kube-ha bench`: measure a control plane's resource usage and timings as min, median and max of several runs."""

from kube_ha.toolchain import interruption

interruption.install_interrupt_hook()
