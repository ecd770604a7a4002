"""The documents that the issuer of service accounts' tokens publishes, so that others can check them. Pure.

The same as the API server's own (`serviceaccount/openidmetadata.go` of Kubernetes): its tokens name their key.
"""

import hashlib
import json
from base64 import urlsafe_b64encode
from typing import Any, Final

from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePublicKey
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPublicKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_public_key

DISCOVERY: Final = ".well-known/openid-configuration"
KEYS: Final = "openid/v1/jwks"
END: Final = "-----END PUBLIC KEY-----"


def discovery(url: str) -> str:
    """The discovery document, with the URL of the keys; how tokens are signed is in the keys themselves."""
    document = {
        "issuer": url,
        "jwks_uri": f"{url}/{KEYS}",
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["ES256", "RS256"],
    }
    return json.dumps(document)


def keys(published: str) -> str:
    """The key set of public keys in PEM, one after the other."""
    found = [f"{text}{END}".strip() for text in published.split(END) if text.strip()]
    return json.dumps({"keys": [web_key(pem.encode()) for pem in found]})


def web_key(pem: bytes) -> dict[str, str]:
    """A key as tokens name it. Those of a cluster that kubeadm made are RSA.

    Raises:
        ValueError: it signs no tokens of Kubernetes.
    """
    key = load_pem_public_key(pem)
    numbers: dict[str, Any]
    if isinstance(key, EllipticCurvePublicKey) and key.curve.name == "secp256r1":
        point, size = key.public_numbers(), key.key_size // 8
        numbers = {"kty": "EC", "alg": "ES256", "crv": "P-256", "x": number(point.x, size), "y": number(point.y, size)}
    elif isinstance(key, RSAPublicKey):
        pair = key.public_numbers()
        numbers = {"kty": "RSA", "alg": "RS256", "n": number(pair.n), "e": number(pair.e)}
    else:
        raise ValueError("service accounts' tokens are signed with P-256 or RSA keys")
    digest = hashlib.sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()
    return {"use": "sig", "kid": encoded(digest), **numbers}


def number(value: int, size: int = 0) -> str:
    """As RFC 7518 writes numbers; coordinates have the length of their curve."""
    return encoded(value.to_bytes(size or (value.bit_length() + 7) // 8))


def encoded(content: bytes) -> str:
    return urlsafe_b64encode(content).rstrip(b"=").decode()
