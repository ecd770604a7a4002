"""Optional add-ons on AWS: IAM roles for pods, load balancers for Services, and the cluster autoscaler."""

from kube_ha.node.addons import autoscaler, cloud_controller, pod_identity, service_balancers
from kube_ha.node.addons.addons import NAMESPACE
from kube_ha.node.addons.workloads import Document
from kube_ha.node.base.machine import Machine
from kube_ha.node.kubernetes.api.kubectl import Changes, Kubectl


def offered(machine: Machine) -> list[tuple[bool, list[Document]]]:
    """Return a pair for each optional AWS add-on: whether it is enabled, and its Kubernetes objects.

    An add-on counts as installed if its first object exists in the cluster.
    """
    if machine.cloud != "aws":
        return []
    kubernetes, tags = machine.kubernetes, machine.kubernetes.workload_tags
    return [
        (kubernetes.pod_identity, pod_identity.objects(machine)),
        (kubernetes.load_balancers, [*service_balancers.objects(), *cloud_controller.load_balancer_permissions()]),
        (kubernetes.autoscaler, autoscaler.objects(machine)),
        (kubernetes.load_balancers and bool(tags), service_balancers.tag_objects(tags)),
    ]


def changes(kubectl: Kubectl, machine: Machine) -> Changes:
    """Return the Kubernetes objects to apply for enabled AWS add-ons, and the objects to delete for disabled add-ons.

    Disabling an add-on does not remove existing pod tokens or load balancers.
    """
    addons = offered(machine)
    to_apply = [obj for enabled, objects in addons if enabled for obj in objects]
    if machine.kubernetes.load_balancers:
        to_apply += service_balancers.annotation_patches(kubectl.items("services", "--all-namespaces"))
    disabled = [objects for enabled, objects in addons if not enabled]
    kinds, namespace_flag = "mutatingadmissionpolicies,deployments", f"--namespace={NAMESPACE}"
    installed = kubectl.items(kinds, namespace_flag) if disabled else []
    names = {obj["metadata"]["name"] for obj in installed}
    return to_apply, [obj for objects in disabled if objects[0]["metadata"]["name"] in names for obj in objects]
