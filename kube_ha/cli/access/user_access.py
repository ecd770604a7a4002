"""`kube-ha kubeconfig --user`: have the cluster sign a short-lived client certificate for one person."""

import base64
import json
import secrets
import sys
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Final

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base import time_parsing
from kube_ha.cli.base.engine import Engine
from kube_ha.node.base.waiting import wait_until
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import control_plane_inputs, is_managed
from kube_ha.toolchain.progress import print_info

DEFAULT_DURATION: Final = "8h"
SHORTEST: Final = timedelta(minutes=10)
"""Shortest lifetime that Kubernetes signs."""
LONGEST: Final = timedelta(days=7)
NAME_BYTES: Final = 64
"""Longest name in a certificate's subject (RFC 5280)."""
SIGNING_SECONDS: Final = 45.0
"""Time for the controller manager to sign, which includes the election of a new leader."""
REQUESTS: Final = "/apis/certificates.k8s.io/v1/certificatesigningrequests"


def parse_duration(text: str) -> timedelta:
    """Raise `ValueError` if the text is not a permitted lifetime."""
    if (duration := time_parsing.parse_age(f"{text.strip().lower()} ago")) is None:
        raise ValueError(f"--duration {text}: expected a whole number and a unit, such as 30m, 8h or 2d")
    if not SHORTEST <= duration <= LONGEST:
        raise ValueError(
            f"--duration {text}: choose between 10m and 7d. A certificate cannot be revoked, so use"
            " kube-ha:authentication.oidc for lasting access"
        )
    return duration


def validate_names(user: str, groups: Sequence[str]) -> None:
    """Raise `ValueError` for a name that a certificate cannot hold, or that Kubernetes reserves."""
    for option, name in (("--user", user), *(("--group", group) for group in groups)):
        if not name or name != name.strip() or not name.isprintable() or len(name.encode()) > NAME_BYTES:
            raise ValueError(
                f"{option} {name!r}: expected at most {NAME_BYTES} bytes of printable text, without spaces around it"
            )
        if name.startswith("system:"):
            raise ValueError(
                f"{option} {name}: Kubernetes reserves names that start with system:. For an administrator, use"
                " --group kubeadm:cluster-admins"
            )


def print_kubeconfig(engine: Engine, user: str, groups: Sequence[str], duration: timedelta) -> int:
    if (declaration := control_plane_inputs(engine.resources())) and is_managed(declaration):
        raise RefusedError(
            f"--user {user}: stack {engine.stack} is a managed cluster, where people sign in with their own cloud"
            " identity. Run the command without --user, and see docs/managed.md"
        )
    cluster = kubeconfig.cluster_entry(yaml.safe_load(kubeconfig.admin_kubeconfig(engine)))
    with admin_kubectl(engine) as kubectl:
        certificate, key = issue(kubectl, user, groups, duration)
    name = f"{user}@{engine.cluster}"
    credentials = {"client-certificate-data": _encode(certificate), "client-key-data": _encode(key)}
    document = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": engine.cluster, "cluster": cluster}],
        "users": [{"name": name, "user": credentials}],
        "contexts": [{"name": name, "context": {"cluster": engine.cluster, "user": name}}],
        "current-context": name,
    }
    sys.stdout.write(json.dumps(document, indent=2) + "\n")
    expiry = x509.load_pem_x509_certificate(certificate).not_valid_after_utc.astimezone()
    print_info(f"the access of {user} ends at {expiry:%F %H:%M %Z}. RBAC bindings decide what it permits")
    return 0


def issue(kubectl: Kubectl, user: str, groups: Sequence[str], duration: timedelta) -> tuple[bytes, bytes]:
    """Return a certificate and its key as PEM. The key is never sent to the cluster."""
    key = ec.generate_private_key(ec.SECP256R1())
    subject = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group) for group in dict.fromkeys(groups)]
    subject.append(x509.NameAttribute(NameOID.COMMON_NAME, user))
    request = x509.CertificateSigningRequestBuilder(x509.Name(subject)).sign(key, hashes.SHA256())
    name = f"kube-ha-user-{secrets.token_hex(6)}"
    spec = {
        "request": _encode(request.public_bytes(serialization.Encoding.PEM)),
        "signerName": "kubernetes.io/kube-apiserver-client",
        "usages": ["digital signature", "client auth"],
        "expirationSeconds": int(duration.total_seconds()),
    }
    type_fields = {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest"}
    kubectl.create({**type_fields, "metadata": {"name": name}, "spec": spec})
    try:
        kubectl.run("certificate", "approve", name)
        certificate = _await_certificate(kubectl, name)
    except BaseException:
        # A request that was signed stays for an hour, as a record of who got access.
        with suppress(RefusedError):
            kubectl.run("delete", f"--raw={REQUESTS}/{name}")
        raise
    unencrypted = serialization.NoEncryption()
    return certificate, key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, unencrypted)


def _await_certificate(kubectl: Kubectl, name: str) -> bytes:
    def read() -> str:
        return str(kubectl.get_raw(f"{REQUESTS}/{name}")["status"].get("certificate", ""))

    if not wait_until(lambda: bool(read()), SIGNING_SECONDS, 0.25):
        raise RefusedError(
            f"the controller manager did not sign the certificate within {SIGNING_SECONDS:.0f} s. Check `kube-ha"
            " status`. In an emergency, run `kube-ha kubeconfig` without --user"
        )
    return base64.b64decode(read())


def _encode(pem: bytes) -> str:
    return base64.b64encode(pem).decode()
