"""The `session-manager` step: install and start the AWS SSM agent.

The step runs in the background, and a failure is only a warning. It needs no other step, because a shell matters most
on a machine that is stuck.
"""

from typing import Final

from kube_ha.node.base.background import Background
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.step import Context, Step, StepError
from kube_ha.node.boot.session_manager_key import KEY
from kube_ha.node.boot.session_manager_package import PACKAGE, SOURCE, UNIT, VERSION, install
from kube_ha.node.boot.signed_package import PackageError
from kube_ha.node.kubernetes.kubelet import region

LOOK_SECONDS: Final = 600.0


class SessionManager(Step):
    name = "session-manager"

    def __init__(self) -> None:
        self._background: Background | None = None

    def applies(self, machine: Machine) -> bool:
        return machine.platform.has_session_manager

    def run(self, context: Context) -> None:
        self._background = self._background or Background(
            context, self.name, lambda: ensure_running(context), LOOK_SECONDS
        )
        self._background.start()


def ensure_running(context: Context, source: str = SOURCE, key: str = KEY) -> None:
    """Install and start the SSM agent, unless it is already running.

    Raises:
        StepError: The download, the signature check or dpkg failed.
        ServiceError: systemd could not start the unit.
    """
    if context.services.active(UNIT):
        return
    try:
        install(region(context.machine.cloud, context.machine.zone), context.paths.root, source, key)
    except PackageError as error:
        raise StepError(str(error)) from None
    context.services.start(UNIT, wait=False)
    context.log(SessionManager.name, f"{PACKAGE} {VERSION} is installed and started")
