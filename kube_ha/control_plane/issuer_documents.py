"""OIDC discovery documents that let other services verify service account tokens.

The key IDs must be computed as the API server computes them (`serviceaccount/openidmetadata.go` in Kubernetes), because
a verifier finds the key by the ID in the token.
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
    """Return the OIDC discovery document for the issuer `url`, as JSON.

    The document always lists both signing algorithms, ES256 and RS256. Each published key names its own algorithm.
    """
    document = {
        "issuer": url,
        "jwks_uri": f"{url}/{KEYS}",
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["ES256", "RS256"],
    }
    return json.dumps(document)


def keys(public_keys: str) -> str:
    """Return the JSON Web Key Set for concatenated PEM public keys."""
    pems = [f"{text}{END}".strip() for text in public_keys.split(END) if text.strip()]
    return json.dumps({"keys": [web_key(pem.encode()) for pem in pems]})


def web_key(pem: bytes) -> dict[str, str]:
    """Convert a PEM public key to a JSON Web Key.

    RSA is supported as well as P-256, because keys imported from a kubeadm cluster are RSA keys.

    Raises:
        ValueError: The key is neither P-256 nor RSA.
    """
    key = load_pem_public_key(pem)
    numbers: dict[str, Any]
    if isinstance(key, EllipticCurvePublicKey) and key.curve.name == "secp256r1":
        point, size = key.public_numbers(), key.key_size // 8
        numbers = {
            "kty": "EC",
            "alg": "ES256",
            "crv": "P-256",
            "x": encode_integer(point.x, size),
            "y": encode_integer(point.y, size),
        }
    elif isinstance(key, RSAPublicKey):
        pair = key.public_numbers()
        numbers = {"kty": "RSA", "alg": "RS256", "n": encode_integer(pair.n), "e": encode_integer(pair.e)}
    else:
        raise ValueError("unsupported service account key: expected a P-256 or RSA key")
    digest = hashlib.sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()
    return {"use": "sig", "kid": base64url(digest), **numbers}


def encode_integer(value: int, size: int = 0) -> str:
    """Encode an integer as big-endian base64url (RFC 7518).

    `size` pads the integer to that many bytes. Elliptic curve coordinates need this padding.
    """
    return base64url(value.to_bytes(size or (value.bit_length() + 7) // 8))


def base64url(content: bytes) -> str:
    return urlsafe_b64encode(content).rstrip(b"=").decode()
