"""The commands, among them `make up` and `make down` around `pulumi up` and `pulumi destroy`."""

from kube_ha.toolchain import interruption

interruption.end_in_one_line()
