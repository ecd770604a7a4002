"""Decide which of a program's machines, keys, secrets, policies and load balancers belong to a cluster."""

import re
from base64 import b64decode
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.base.timeouts import API_PORT
from kube_ha.policy.clusters import MANAGED, POOLS
from kube_ha.policy.properties import UndecidedError
from kube_ha.policy.resources import Resource, Stack

MACHINES: Final = (
    "aws:autoscaling/group:Group",
    "aws:ec2/instance:Instance",
    "aws:ec2/launch*",
    "gcp:compute/instanceTemplate:InstanceTemplate",
)
ETCD: Final = re.compile(r"(?<![a-z])etcd|etcd(backup|snap|data)")
NODE_NAME: Final = re.compile(r"(?<![a-z])(k[038]s|kube|karpenter|control-?plane|(eks|gke|nodes)(?![a-z]))|^masters?\b")
NODE_SCRIPT: Final = re.compile(r"kubelet|kubeadm|/etc/eks/|node\.eks\.aws|settings\.kubernetes|get\.(k3s|rke2)\.io")
ATTACHED: Final = {
    "aws:iam/*": ("role", "roles", "roleName"),
    "aws:lb/listener:Listener": ("defaultActions",),
    "aws:ec2/volumeAttachment:VolumeAttachment": ("instanceId",),
    **dict.fromkeys(MACHINES, ("userData", "userDataBase64", "iamInstanceProfile")),
}
"""Maps types to the properties through which a resource joins a cluster that does not refer to the resource."""


def names_etcd(resource: Resource) -> bool:
    return ETCD.search(resource.label) is not None


def is_cluster_part(resource: Resource) -> bool:
    """Return whether the resource alone shows that it belongs to a cluster."""
    if resource.within("eks:index:*") or resource.in_control_plane or resource.is_a(*MANAGED, *POOLS, "local:*"):
        return True
    if resource.is_a(*MACHINES) and (NODE_NAME.search(resource.label) or NODE_SCRIPT.search(start_script(resource))):
        return True
    with suppress(UndecidedError):
        if any(
            part.number("port") == API_PORT for part in (resource.properties, *resource.properties.groups("probes"))
        ):
            return True
    return names_etcd(resource)


def start_script(machine: Resource) -> str:
    text = "".join(
        strings([machine.inputs.values.get(name) for name in ("userData", "userDataBase64", "metadataStartupScript")])
    )
    with suppress(ValueError):
        return b64decode(text, validate=True).decode()
    return text


def cluster_parts(stack: Stack) -> set[str]:
    """Return the URNs of the clusters, of all resources that they use, and of the resources attached to those."""
    urns = {
        identifier: resource.urn
        for resource in stack.resources
        for identifier in strings([resource.properties.values.get(name) for name in ("id", "arn")])
    }
    links: dict[str, set[str]] = {}
    for resource in stack.resources:
        attaching = [name for pattern, names in ATTACHED.items() if resource.is_a(pattern) for name in names]
        # A policy also names the resources of applications, and a tag may name anything.
        for name in resource.inputs.values.keys() - {"policy", "inlinePolicies", "assumeRolePolicy", "tags"}:
            literal = (urns[text] for text in strings(resource.inputs.values[name]) if text in urns)
            for source in (*resource.dependencies.get(name, ()), *literal):
                links.setdefault(resource.urn, set()).add(source)
                if name in attaching:
                    links.setdefault(source, set()).add(resource.urn)
    parts: set[str] = set()
    new = {resource.urn for resource in stack.resources if is_cluster_part(resource)}
    while new:
        parts |= new
        new = {other for urn in new for other in links.get(urn, ())} - parts
    return parts


def strings(value: Any) -> Iterator[str]:
    if isinstance(value, Mapping | list):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from strings(item)
    elif isinstance(value, str) and value:
        yield value
