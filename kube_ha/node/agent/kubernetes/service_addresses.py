"""The step `service-addresses`: a Service of type LoadBalancer is reached at the workers' own addresses, where no cloud
gives it another.

Each node's kube-proxy answers for the addresses that a Service's status names. Two Services cannot share a port there:
the older one has it, and the other stays `<pending>`.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import local
from kube_ha.node.agent.base.reader import Reader, ReadError
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.step import Context
from kube_ha.node.boot.machine import Machine

Service = Mapping[str, Any]

GIVEN: Final = "kube-ha/addresses"
"""Annotation with what this step wrote last: other addresses are somebody else's, such as MetalLB's."""
NODES_OWN: Final = frozenset({("TCP", port) for port in (22, 10249, 10250, 10256)})
"""The ports of a worker itself: SSH, kube-proxy and the kubelet."""


def wrong(services: Iterable[Service], found: Iterable[nodes.Node]) -> Iterator[tuple[Service, list[str]]]:
    """Services whose status does not name the addresses that are due to them, and these."""
    workers = (node for node in found if nodes.ready(node) and not nodes.has_agent(node))
    due = sorted(address for node in workers if (address := nodes.address(node)))
    taken = set(NODES_OWN)
    for service in sorted(services, key=lambda one: (one["metadata"]["creationTimestamp"], one["metadata"]["uid"])):
        spec, metadata = service["spec"], service["metadata"]
        if spec["type"] != "LoadBalancer" or spec.get("loadBalancerClass"):
            continue
        has = [entry.get("ip", "") for entry in service["status"].get("loadBalancer", {}).get("ingress", ())]
        if has and " ".join(has) != metadata.get("annotations", {}).get(GIVEN):
            continue
        ports = {(port["protocol"], port["port"]) for port in spec["ports"]}
        wanted = [] if ports & taken else due
        taken |= ports
        if has != wanted:
            yield service, wanted


class ServiceAddresses(Looking):
    """Each control plane node looks, without an election: a change that comes second changes nothing."""

    name = "service-addresses"
    pause_seconds = 4.0

    def applies(self, machine: Machine) -> bool:
        return super().applies(machine) and machine.platform.routes_service_addresses

    def look(self, context: Context) -> None:
        # While this machine's API server does not answer, others look.
        with suppress(ReadError):
            reader = Reader(context)
            services = reader.items("/api/v1/services")
            if not any(one["spec"]["type"] == "LoadBalancer" for one in services):
                return
            for service, addresses in wrong(services, reader.items("/api/v1/nodes")):
                name, namespace = service["metadata"]["name"], service["metadata"]["namespace"]
                patch = json.dumps(
                    {
                        "metadata": {"annotations": {GIVEN: " ".join(addresses)}},
                        "status": {"loadBalancer": {"ingress": [{"ip": address} for address in addresses]}},
                    }
                )
                options = (f"--namespace={namespace}", "--subresource=status", "--type=merge", f"--patch={patch}")
                local(context)("patch", "service", name, *options)
                said = ", ".join(addresses) or "none: another Service has its port, or no worker is ready"
                context.log(self.name, f"{namespace}/{name}: {said}")
