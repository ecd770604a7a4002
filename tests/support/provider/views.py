"""Machines as the local cloud lists them."""

from kube_ha.local.cloud.view import MachineView


def machine(
    name: str, template: str = "new", *, ready: bool = True, phase: str = "Ready", up: bool = True, **fields
) -> MachineView:
    role = name.partition("-")[0]
    return MachineView(
        network="n", group=role, machine=name, role=role, zone="zone-a", address="10.77.1.9", incarnation=1,
        instance="i", init_pid=1, up_since=1.0 if up else None, started=True, ready=ready, phase=phase, message="",
        template=template, desired_template="new", rolling=role == "worker", cuts=(),
    ).model_copy(update=fields)  # fmt: skip
