"""A master: from its keys to an API server that is ready, by kubeadm's phases."""

import contextlib
import math
import time
from typing import Final

from kube_ha.node import shutdown
from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.base.kubectl import KubectlError, local
from kube_ha.node.agent.base.standalone import command
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes import phases, pod_network
from kube_ha.node.agent.kubernetes.api_server import not_ready
from kube_ha.node.agent.kubernetes.master_keys import keep_etcd_client, write_authorities
from kube_ha.node.agent.kubernetes.renewal import Renewal, restart
from kube_ha.node.agent.kubernetes.service_endpoints import withdraw
from kube_ha.node.agent.kubernetes.shutdown import leave
from kube_ha.node.agent.kubernetes.static_pods import ELECTED
from kube_ha.node.agent.machine import host, images
from kube_ha.node.agent.step import Context, NotYetError, Step
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.health import grace_period_seconds
from kube_ha.node.kubernetes import cni, containerd, kubelet
from kube_ha.node.kubernetes.kubelet import Host

READY_SECONDS: Final = 5.0
"""How long one run waits for the API server before it says so; the loop runs it again."""

ANSWER_SECONDS: Final = 5
"""How long one that is about to end is asked."""

BLACKHOLE_RETRY_SECONDS: Final = 60.0
"""Between attempts: one that the cloud does not answer holds up the agent's loop until it times out."""


class Blackhole:
    """The route that drops packets for pods without a route. A failure stops nothing: any control plane node may make
    it, and the API works without it."""

    def __init__(self) -> None:
        self._due = -math.inf

    def ensure(self, context: Context) -> None:
        """Ask the cloud for it, unless that has succeeded, or failed a short while ago."""
        if time.monotonic() < self._due:
            return
        try:
            context.cloud.blackhole(context.machine.kubernetes.pod_cidr)
        except CloudError:
            self._due = time.monotonic() + BLACKHOLE_RETRY_SECONDS
        else:
            self._due = math.inf


class Kubernetes(Step):
    """Containerd, kubelet and the control plane's static pods."""

    name = "kubernetes"

    def __init__(self) -> None:
        self._renewal = Renewal()
        self._blackhole = Blackhole()

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        found = host.detect(context.paths.root)
        self._blackhole.ensure(context)
        start_containerd(context, found)
        write_authorities(context)
        keep_etcd_client(context)
        images.import_missing(context)
        context.services.install(kubelet.UNIT, kubelet.service())
        if phases.run_local(context, found):
            context.log(self.name, f"control plane {context.machine.kubernetes.version} set up by kubeadm")
            restart_running(context)
        context.services.start(kubelet.UNIT, wait=False)
        leaving = command("kubernetes.shutdown", shutdown.seconds(context.machine))
        context.services.install(shutdown.UNIT, shutdown.service(context.machine, leaving))
        context.services.start(shutdown.UNIT, wait=False)
        pod_network.resume(context)
        self._wait(context)

    def tick(self, context: Context) -> str | None:
        self._renewal.tick(context)
        self._blackhole.ensure(context)
        reason = not_ready(context.machine.address, context.paths.authority)
        return None if reason is None else f"API server: {reason}"

    def leave(self, context: Context) -> None:
        # Should the machine live on after all, the next run starts it again, and it the pods.
        context.services.stop(kubelet.UNIT)
        with contextlib.suppress(KubectlError):
            withdraw(local(context, ANSWER_SECONDS), context.machine.name)
        context.log(self.name, leave(grace_period_seconds(context.machine.cloud)))

    def _wait(self, context: Context) -> None:
        end = time.monotonic() + READY_SECONDS
        while (reason := not_ready(context.machine.address, context.paths.authority)) is not None:
            if time.monotonic() > end:
                raise NotYetError(f"API server of this node: {reason}")
            time.sleep(0.1)


def restart_running(context: Context) -> None:
    """On a machine that was off, the system has started what read its certificates before they were renewed; the API
    server reads them again by itself."""
    if context.services.active(kubelet.UNIT):
        context.services.restart(kubelet.UNIT, wait=False)
        for component in ELECTED:
            restart(context, component)


def start_containerd(context: Context, found: Host) -> None:
    """containerd as this machine needs it, running."""
    kubernetes = context.machine.kubernetes
    files = {
        containerd.CONFIGURATION: containerd.render(found, images=images.brought(context)),
        cni.RULES: cni.rules(kubernetes.pod_cidr if kubernetes.pod_network else None, kubernetes.service_cidr),
    }
    written = [write(context.paths.root / path.lstrip("/"), text.encode(), mode=0o644) for path, text in files.items()]
    changed = any(written)
    changed = context.services.install(containerd.UNIT, containerd.service()) or changed
    if changed and context.services.active(containerd.UNIT):
        context.services.restart(containerd.UNIT)
    context.services.start(containerd.UNIT, wait=bool(images.archives(context)))
