"""Install the prerequisites of kube-ha's commands: tools, the machine image and environment variables."""

from kube_ha.toolchain import interruption

interruption.install_interrupt_hook()
