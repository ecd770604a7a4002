"""Optional add-ons on AWS: roles for pods, load balancers for Services, groups of workers that grow."""

from kube_ha.node.agent.base.kubectl import Changes, Kubectl
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import autoscaler, cloud_controller, pod_identity, service_balancers
from kube_ha.node.kubernetes.addons import NAMESPACE
from kube_ha.node.kubernetes.workloads import Document


def offered(machine: Machine) -> list[tuple[bool, list[Document]]]:
    """Whether the stack wants it, and the objects that make it. By the first one it is known."""
    if machine.cloud != "aws":
        return []
    kubernetes = machine.kubernetes
    return [
        (kubernetes.pod_identity, pod_identity.objects(machine)),
        (kubernetes.load_balancers, [*service_balancers.objects(), *cloud_controller.permissions_to_balance()]),
        (kubernetes.autoscaler, autoscaler.objects(machine)),
    ]


def changes(kubectl: Kubectl, machine: Machine) -> Changes:
    """The changes towards the stack's settings. Pods keep their tokens, and Services their load balancers."""
    found = offered(machine)
    made = [one for wanted, objects in found if wanted for one in objects]
    if machine.kubernetes.load_balancers:
        made += service_balancers.waiting(kubectl.items("services", "--all-namespaces"))
    unwanted = [objects for wanted, objects in found if not wanted]
    kinds, here = "mutatingadmissionpolicies,deployments", f"--namespace={NAMESPACE}"
    there = kubectl.items(kinds, here) if unwanted else []
    names = {one["metadata"]["name"] for one in there}
    return made, [one for objects in unwanted if objects[0]["metadata"]["name"] in names for one in objects]
