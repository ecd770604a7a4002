"""Tests that the mock tls and random providers create real keys, certificates and random values."""

from base64 import b64decode
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key, load_pem_public_key
from cryptography.x509.oid import ExtendedKeyUsageOID

from kube_ha.offline.plugins.random import kinds as random_kinds
from kube_ha.offline.plugins.tls import kinds as tls_kinds


def create(kinds: dict[str, Any], token: str, **inputs: Any) -> dict[str, Any]:
    kind = next(kind for name, kind in kinds.items() if name.endswith(f":{token}"))
    assert set(inputs) <= kind.inputs
    return dict(kind.make(inputs))


def tls(token: str, **inputs: Any) -> dict[str, Any]:
    return create(tls_kinds.KINDS, token, **inputs)


@pytest.fixture(scope="module")
def authority() -> dict[str, Any]:
    key = tls("PrivateKey", algorithm="ECDSA", ecdsaCurve="P256")
    certificate = tls(
        "SelfSignedCert",
        privateKeyPem=key["privateKeyPem"],
        subject={"commonName": "ca"},
        isCaCertificate=True,
        validityPeriodHours=10.0,
        allowedUses=["cert_signing", "digital_signature"],
    )
    return {**key, **certificate}


def test_public_key_matches_the_private_key() -> None:
    key = tls("PrivateKey", algorithm="ECDSA", ecdsaCurve="P256")
    private = load_pem_private_key(key["privateKeyPem"].encode(), None)
    assert private.public_key() == load_pem_public_key(key["publicKeyPem"].encode())


def test_ca_certificate_can_sign(authority: dict[str, Any]) -> None:
    certificate = x509.load_pem_x509_certificate(authority["certPem"].encode())
    assert certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    assert certificate.extensions.get_extension_for_class(x509.KeyUsage).value.key_cert_sign
    certificate.verify_directly_issued_by(certificate)


def test_signed_certificate_has_the_requested_issuer_subject_and_usage(authority: dict[str, Any]) -> None:
    key = tls("PrivateKey", algorithm="RSA")
    request = tls("CertRequest", privateKeyPem=key["privateKeyPem"], subject={"commonName": "me", "organization": "us"})
    signed = tls(
        "LocallySignedCert",
        certRequestPem=request["certRequestPem"],
        caCertPem=authority["certPem"],
        caPrivateKeyPem=authority["privateKeyPem"],
        validityPeriodHours=1.0,
        allowedUses=["client_auth"],
    )
    certificate = x509.load_pem_x509_certificate(signed["certPem"].encode())
    certificate.verify_directly_issued_by(x509.load_pem_x509_certificate(authority["certPem"].encode()))
    assert certificate.subject.rfc4514_string() == "CN=me,O=us"
    uses = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    assert list(uses) == [ExtendedKeyUsageOID.CLIENT_AUTH]
    assert not certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca


def test_a_ca_needs_its_own_key_and_a_subject(authority: dict[str, Any]) -> None:
    other = tls("PrivateKey", algorithm="ECDSA", ecdsaCurve="P256")["privateKeyPem"]
    with pytest.raises(ValueError, match="is not the key of the first certificate"):
        tls("LocallySignedCert", caCertPem=authority["certPem"], caPrivateKeyPem=other)
    with pytest.raises(ValueError, match="at least one field"):
        tls("SelfSignedCert", privateKeyPem=other, isCaCertificate=True, validityPeriodHours=1.0)


def test_certificate_needs_renewal_in_its_early_renewal_period() -> None:
    end = datetime.now(UTC) + timedelta(hours=5)
    assert not tls_kinds.needs_renewal({"validityEndTime": end.isoformat(), "earlyRenewalHours": 4})
    assert tls_kinds.needs_renewal({"validityEndTime": end.isoformat(), "earlyRenewalHours": 6})


@pytest.mark.parametrize(
    ("token", "inputs", "message"),
    [
        ("PrivateKey", {"algorithm": "ED25519"}, "Set algorithm to ECDSA or RSA"),
        ("PrivateKey", {"algorithm": "ECDSA", "ecdsaCurve": "P1"}, "Set ecdsaCurve to one of: P256, P384, P521"),
    ],
)
def test_unsupported_input_is_rejected(token: str, inputs: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        tls(token, **inputs)


def test_random_bytes_have_their_length_and_are_the_id() -> None:
    random_bytes = create(random_kinds.KINDS, "RandomBytes", length=32.0)
    assert len(b64decode(random_bytes["base64"])) == 32
    assert random_bytes["id"] == random_bytes["base64"]


def test_password_uses_only_the_allowed_characters() -> None:
    password = create(random_kinds.KINDS, "RandomPassword", length=200.0, upper=False, special=False)["result"]
    assert len(password) == 200
    assert password.isalnum()
    assert password.islower()


def test_random_id_is_hexadecimal() -> None:
    assert len(bytes.fromhex(create(random_kinds.KINDS, "RandomId", byteLength=8.0)["hex"])) == 8
