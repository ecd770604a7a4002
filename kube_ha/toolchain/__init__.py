"""The commands' prerequisites: tools, the machine image, the environment."""

from kube_ha.toolchain import interruption

interruption.end_in_one_line()
