"""Resource types of the mock tls provider: private keys, certificate requests and certificates."""

import secrets
from base64 import b64decode, b64encode
from datetime import UTC, datetime, timedelta
from hashlib import md5, sha1, sha256
from ipaddress import ip_address
from typing import Any, Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID, ObjectIdentifier

from kube_ha.offline.plugins.mock_provider import Kind, Properties

Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey

CURVES: Final[dict[str, ec.EllipticCurve]] = {"P256": ec.SECP256R1(), "P384": ec.SECP384R1(), "P521": ec.SECP521R1()}

KEY_USES: Final = {
    "digital_signature": "digital_signature",
    "content_commitment": "content_commitment",
    "key_encipherment": "key_encipherment",
    "data_encipherment": "data_encipherment",
    "key_agreement": "key_agreement",
    "cert_signing": "key_cert_sign",
    "crl_signing": "crl_sign",
    "encipher_only": "encipher_only",
    "decipher_only": "decipher_only",
}

EXTENDED_USES: Final = {
    "server_auth": ExtendedKeyUsageOID.SERVER_AUTH,
    "client_auth": ExtendedKeyUsageOID.CLIENT_AUTH,
}

SUBJECT: Final = {
    "organization": NameOID.ORGANIZATION_NAME,
    "organizationalUnit": NameOID.ORGANIZATIONAL_UNIT_NAME,
    "commonName": NameOID.COMMON_NAME,
}
"""The fields of a subject, in the order in which Go writes them."""


def _identity(der: bytes) -> str:
    return sha1(der.strip(), usedforsecurity=False).hexdigest()


def _digest(key: Key) -> hashes.SHA256 | hashes.SHA384 | hashes.SHA512:
    return hashes.SHA384() if key.key_size == 384 else hashes.SHA512() if key.key_size == 521 else hashes.SHA256()


def pem(key: Key, form: serialization.PrivateFormat) -> str:
    return key.private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption()).decode()


def load_private_key(text: str) -> Key:
    key = serialization.load_pem_private_key(text.encode(), None)
    if not isinstance(key, Key):
        raise ValueError(
            f"the mock tls provider does not support keys of type {type(key).__name__}. Use an ECDSA or RSA key"
        )
    return key


def make_private_key(inputs: Properties) -> Properties:
    key: Key
    match inputs["algorithm"]:
        case "ECDSA":
            curve = str(inputs.get("ecdsaCurve", "P224"))
            if curve not in CURVES:
                raise ValueError(
                    f"the mock tls provider does not support the curve {curve!r}. Set ecdsaCurve to one of:"
                    f" {', '.join(CURVES)}"
                )
            key = ec.generate_private_key(CURVES[curve])
        case "RSA":
            key = rsa.generate_private_key(65537, int(inputs.get("rsaBits", 2048)))
        case other:
            raise ValueError(
                f"the mock tls provider does not support the algorithm {other!r}. Set algorithm to ECDSA or RSA"
            )
    public = key.public_key()
    der = public.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    openssh = public.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode()
    info = public.public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    wire = b64decode(openssh.split()[1])
    return {
        "id": _identity(der),
        "ecdsaCurve": inputs.get("ecdsaCurve", "P224"),
        "rsaBits": inputs.get("rsaBits", 2048),
        "privateKeyPem": pem(key, serialization.PrivateFormat.TraditionalOpenSSL),
        "privateKeyPemPkcs8": pem(key, serialization.PrivateFormat.PKCS8),
        "privateKeyOpenssh": pem(key, serialization.PrivateFormat.OpenSSH),
        "publicKeyPem": info.decode(),
        "publicKeyOpenssh": openssh + "\n",
        "publicKeyFingerprintSha256": "SHA256:" + b64encode(sha256(wire).digest()).decode().rstrip("="),
        "publicKeyFingerprintMd5": md5(wire, usedforsecurity=False).digest().hex(":"),
    }


def subject(inputs: Properties) -> x509.Name:
    fields = inputs.get("subject") or {}
    unknown = set(fields) - set(SUBJECT)
    if unknown:
        raise ValueError(
            f"the mock tls provider does not support {', '.join(sorted(unknown))} in subject. It supports:"
            f" {', '.join(SUBJECT)}"
        )
    return x509.Name([x509.NameAttribute(oid, fields[name]) for name, oid in SUBJECT.items() if name in fields])


def with_alternative_names[Builder: (x509.CertificateBuilder, x509.CertificateSigningRequestBuilder)](
    builder: Builder, inputs: Properties
) -> Builder:
    names: list[x509.GeneralName] = [x509.DNSName(name) for name in inputs.get("dnsNames") or []]
    names += [x509.IPAddress(ip_address(address)) for address in inputs.get("ipAddresses") or []]
    return builder.add_extension(x509.SubjectAlternativeName(names), critical=False) if names else builder


def make_request(inputs: Properties) -> Properties:
    key = load_private_key(inputs["privateKeyPem"])
    builder = with_alternative_names(x509.CertificateSigningRequestBuilder().subject_name(subject(inputs)), inputs)
    request = builder.sign(key, _digest(key))
    text = request.public_bytes(serialization.Encoding.PEM).decode()
    return {
        "id": _identity(request.public_bytes(serialization.Encoding.DER)),
        "certRequestPem": text,
        "keyAlgorithm": algorithm(key),
    }


def algorithm(key: Key) -> str:
    return "RSA" if isinstance(key, rsa.RSAPrivateKey) else "ECDSA"


def builder_for(inputs: Properties, name: x509.Name, public: Any, issuer: x509.Name) -> x509.CertificateBuilder:
    uses = set(inputs.get("allowedUses") or [])
    unknown = uses - set(KEY_USES) - set(EXTENDED_USES)
    if unknown:
        accepted = ", ".join([*KEY_USES, *EXTENDED_USES])
        raise ValueError(
            f"the mock tls provider does not support {', '.join(sorted(unknown))} in allowedUses. It supports:"
            f" {accepted}"
        )
    is_ca = bool(inputs.get("isCaCertificate"))
    if is_ca and not len(name):
        raise ValueError("a CA's subject must contain at least one field")
    start = datetime.now(UTC).replace(microsecond=0)
    builder = (
        x509.CertificateBuilder(issuer, name, public, secrets.randbits(128) or 1)
        .not_valid_before(start)
        .not_valid_after(start + timedelta(hours=float(inputs["validityPeriodHours"])))
        .add_extension(x509.BasicConstraints(ca=is_ca, path_length=None), critical=True)
        .add_extension(x509.KeyUsage(**{argument: use in uses for use, argument in KEY_USES.items()}), critical=True)
    )
    extended: list[ObjectIdentifier] = [oid for use, oid in EXTENDED_USES.items() if use in uses]
    if extended:
        builder = builder.add_extension(x509.ExtendedKeyUsage(extended), critical=False)
    if is_ca or inputs.get("setSubjectKeyId"):
        builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(public), critical=False)
    return builder


def certificate_outputs(certificate: x509.Certificate) -> dict[str, Any]:
    return {
        "id": str(certificate.serial_number),
        "certPem": certificate.public_bytes(serialization.Encoding.PEM).decode(),
        "readyForRenewal": False,
        "validityStartTime": certificate.not_valid_before_utc.isoformat(),
        "validityEndTime": certificate.not_valid_after_utc.isoformat(),
    }


def make_self_signed(inputs: Properties) -> Properties:
    key = load_private_key(inputs["privateKeyPem"])
    name = subject(inputs)
    builder = with_alternative_names(builder_for(inputs, name, key.public_key(), name), inputs)
    return {**certificate_outputs(builder.sign(key, _digest(key))), "keyAlgorithm": algorithm(key)}


def make_locally_signed(inputs: Properties) -> Properties:
    ca = x509.load_pem_x509_certificate(inputs["caCertPem"].encode())
    key = load_private_key(inputs["caPrivateKeyPem"])
    if key.public_key() != ca.public_key():
        raise ValueError("caPrivateKeyPem is not the key of the first certificate in caCertPem")
    request = x509.load_pem_x509_csr(inputs["certRequestPem"].encode())
    builder = builder_for(inputs, request.subject, request.public_key(), ca.subject)
    for extension in request.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    for extension in ca.extensions:
        if isinstance(extension.value, x509.SubjectKeyIdentifier):
            identifier = x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(extension.value)
            builder = builder.add_extension(identifier, critical=False)
    return {**certificate_outputs(builder.sign(key, _digest(key))), "caKeyAlgorithm": algorithm(key)}


def needs_renewal(state: Properties) -> bool:
    expiry = datetime.fromisoformat(state["validityEndTime"])
    return datetime.now(UTC) >= expiry - timedelta(hours=float(state.get("earlyRenewalHours") or 0))


IDENTITY: Final = frozenset({"subject", "dnsNames", "ipAddresses", "privateKeyPem"})
VALIDITY: Final = frozenset(
    {"allowedUses", "earlyRenewalHours", "isCaCertificate", "setSubjectKeyId", "validityPeriodHours"}
)

KINDS: Final = {
    "tls:index/privateKey:PrivateKey": Kind(frozenset({"algorithm", "ecdsaCurve", "rsaBits"}), make_private_key),
    "tls:index/certRequest:CertRequest": Kind(IDENTITY, make_request),
    "tls:index/selfSignedCert:SelfSignedCert": Kind(IDENTITY | VALIDITY, make_self_signed, needs_renewal),
    "tls:index/locallySignedCert:LocallySignedCert": Kind(
        VALIDITY | {"caCertPem", "caPrivateKeyPem", "certRequestPem"}, make_locally_signed, needs_renewal
    ),
}
