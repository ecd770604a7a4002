"""Validation of kubelet serving certificate requests (CSRs).

Kubernetes signs approved requests but never approves these requests itself. A request is valid only if it contains the
Node's own name and addresses.
"""

import base64
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from cryptography import x509
from cryptography.x509.oid import NameOID

SIGNER: Final = "kubernetes.io/kubelet-serving"
USER: Final = "system:node:"
GROUP: Final = "system:nodes"

Object = Mapping[str, Any]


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


def rejection_reason(request: Object, nodes: Iterable[Object], reserved: Mapping[str, str]) -> str | None:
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
    owners = defaultdict(set, {address: {machine} for address, machine in reserved.items()})
    for node in nodes:
        for address in addresses(node):
            owners[address].add(node["metadata"]["name"])
    parsed = x509.load_pem_x509_csr(base64.b64decode(request["spec"]["request"]))
    expected_subject = {(NameOID.ORGANIZATION_NAME, GROUP), (NameOID.COMMON_NAME, user)}
    if {(part.oid, part.value) for part in parsed.subject} != expected_subject:
        return f"the subject {parsed.subject.rfc4514_string()} does not match the requesting user {user}"
    requested_names = subject_alt_names(parsed)
    if not requested_names:
        return "the certificate request contains no DNS name or IP address"
    foreign = [alt_name for alt_name in requested_names if alt_name != name and owners[alt_name] != {name}]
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
