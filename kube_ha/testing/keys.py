"""Mocks of the resources that kube-ha uses from the `tls`, `random` and `local` Pulumi providers."""

from datetime import UTC, datetime, timedelta
from functools import cache
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from kube_ha.testing.resources import Properties

OUTPUTS: Final[dict[str, Properties]] = {
    "RandomId": {"hex": "0123456789abcdef"},
    "RandomBytes": {"base64": "bW9jaw=="},
    "RandomPassword": {"result": "mock"},
    # A UUIDv7 starts with its time. This one is old, so nothing waits for an API that was just enabled.
    "RandomUuid7": {"result": "01700000-0000-7000-8000-000000000000"},
    "MachineGroup": {"template": "f" * 64},
    "Bucket": {"url": "http://localhost/mock"},
}


@cache
def certificate() -> x509.Certificate:
    """Return a self-signed CA certificate for the mocks.

    A placeholder string would not work, because kube-ha parses the certificate to hash its public key.
    """
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name.from_rfc4514_string("CN=mock")
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now, now + timedelta(days=1))
    return builder.sign(key, hashes.SHA256())


def create(type_: str, name: str, inputs: Properties, provider: Properties) -> tuple[str, Properties]:
    """Return a new resource's ID and its generated outputs."""
    if not type_.startswith("tls:"):
        return f"{name}-id", OUTPUTS.get(type_.rpartition(":")[2], {})
    public_key = certificate().public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    return f"{name}-id", {
        "certPem": certificate().public_bytes(Encoding.PEM).decode(),
        "certRequestPem": "mock",
        "privateKeyOpenssh": "-----BEGIN OPENSSH PRIVATE KEY-----\nmock\n-----END OPENSSH PRIVATE KEY-----\n",
        "publicKeyOpenssh": "ssh-ed25519 AAAAmock",
        "privateKeyPem": "mock",
        "publicKeyPem": public_key.decode(),
    }
