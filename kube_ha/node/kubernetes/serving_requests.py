"""Validation of kubelet serving certificate requests (CSRs).

Kubernetes signs approved requests but never approves these requests itself. A request is valid only if it contains the
Node's own name and addresses. A kubelet reports these itself, so the names of the API and of Services never count.
"""

import base64
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from ipaddress import IPv6Address, ip_address, ip_network
from typing import Any, Final

from cryptography import x509
from cryptography.x509.oid import NameOID

from kube_ha.node.agent.kubernetes.nodes import CONTROL_PLANE

SIGNER: Final = "kubernetes.io/kubelet-serving"
USER: Final = "system:node:"
GROUP: Final = "system:nodes"

Object = Mapping[str, Any]


@dataclass(frozen=True)
class ClusterNames:
    """Names under which clients trust a certificate of the cluster's CA."""

    api: Collection[str] = ()
    """Names and addresses in the API server's certificate."""
    service_cidr: str = ""
    dns_domain: str = "cluster.local"

    def belongs_to_a_service(self, name: str) -> bool:
        """Return whether a `canonical` name is a wildcard, or leads to a Service."""
        try:
            return bool(self.service_cidr) and ip_address(name) in ip_network(self.service_cidr)
        except ValueError:
            is_api = name in ("kubernetes", "kubernetes.default")
            return is_api or "*" in name or name.endswith((".svc", f".svc.{canonical(self.dns_domain)}"))


def canonical(name: str) -> str:
    """Return one spelling for all names or addresses that a TLS client treats as equal."""
    try:
        address = ip_address(name)
    except ValueError:
        return name.lower().rstrip(".")
    return str((isinstance(address, IPv6Address) and address.ipv4_mapped) or address)


def pending(requests: Collection[Object]) -> list[Object]:
    """Return each kubelet's newest request, if that request is neither approved nor denied.

    A kubelet waits only for its newest request. Older requests remain for a day and may contain addresses that the
    machine no longer has.
    """
    newest: dict[str, str] = {}
    for request in requests:
        user = request["spec"]["username"]
        newest[user] = max(newest.get(user, ""), creation_time(request))
    undecided = (request for request in requests if not request.get("status", {}).get("conditions"))
    return [request for request in undecided if creation_time(request) == newest[request["spec"]["username"]]]


def creation_time(request: Object) -> str:
    """Return the creation timestamp, which sorts chronologically as a string."""
    return str(request["metadata"]["creationTimestamp"])


def rejection_reason(
    request: Object, nodes: Iterable[Object], reserved: Mapping[str, str], cluster: ClusterNames | None = None
) -> str | None:
    """Return the reason to reject a kubelet's certificate request, or None if the request is valid.

    Args:
        request: A CertificateSigningRequest. The API server has set its user and groups.
        nodes: All Nodes.
        reserved: Maps the address of each control plane machine to the machine's name.
    """
    user = request["spec"]["username"]
    name = user.removeprefix(USER)
    if name == user or GROUP not in request["spec"].get("groups", ()):
        return f"{user} is not a kubelet"
    cluster, all_nodes = cluster or ClusterNames(), {node["metadata"]["name"]: node for node in nodes}
    owners = defaultdict(set)
    for node_name, node in all_nodes.items():
        for address in (node_name, *addresses(node)):
            owners[canonical(address)].add(node_name)
    owners[name] = {name}
    for address, machine in reserved.items():
        owners[canonical(address)].add(machine)
    # A kubelet cannot set this label. A control plane node's own name may be in the API server's certificate.
    has_label = name in all_nodes and CONTROL_PLANE in all_nodes[name]["metadata"].get("labels", {})
    for address in () if has_label or name in reserved.values() else cluster.api:
        owners[canonical(address)].add("the API")
    parsed = x509.load_pem_x509_csr(base64.b64decode(request["spec"]["request"]))
    expected_subject = {(NameOID.ORGANIZATION_NAME, GROUP), (NameOID.COMMON_NAME, user)}
    if {(part.oid, part.value) for part in parsed.subject} != expected_subject:
        return f"the subject {parsed.subject.rfc4514_string()} does not match the requesting user {user}"
    requested_names = subject_alt_names(parsed)
    if not requested_names:
        return "the certificate request contains no DNS name or IP address"
    foreign = [
        alt_name
        for alt_name in requested_names
        if owners[canonical(alt_name)] != {name} or cluster.belongs_to_a_service(canonical(alt_name))
    ]
    return (
        f"node {name} requested a certificate for names or addresses that are unknown or belong to another"
        f" machine: {', '.join(foreign)}"
        if foreign
        else None
    )


def addresses(node: Object) -> list[str]:
    return [entry["address"] for entry in node.get("status", {}).get("addresses", ())]


def subject_alt_names(request: x509.CertificateSigningRequest) -> list[str]:
    try:
        names = request.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return []
    return [str(name.value) for name in names]
