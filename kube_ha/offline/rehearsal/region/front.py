"""AWS's names by TLS, before an emulator that speaks plain HTTP."""

from pathlib import Path
from typing import Final

from kube_ha.node.kubernetes.certificates import KeyPair, Request, issue
from kube_ha.offline.plugins.tls.kinds import make_private_key, make_self_signed
from kube_ha.offline.rehearsal.region.services import Services

DOMAIN: Final = "amazonaws.com"

CONFIGURATION: Final = """\
global
  maxconn 2000
defaults
  mode tcp
  timeout connect 5s
  timeout client 10m
  timeout server 10m
frontend aws
  bind {address}:443 ssl crt {certificate}
  default_backend emulator
backend emulator
  server emulator {emulator}
"""


def authority() -> KeyPair:
    """The CA that the region's machines trust beside the public ones, as long as the region lives."""
    key = str(make_private_key({"algorithm": "ECDSA", "ecdsaCurve": "P256"})["privateKeyPemPkcs8"])
    about = {
        "privateKeyPem": key,
        "subject": {"commonName": "emulated AWS"},
        "allowedUses": ["cert_signing", "digital_signature"],
        "isCaCertificate": True,
        "validityPeriodHours": 24,
    }
    return KeyPair(certificate=str(make_self_signed(about)["certPem"]).encode(), key=key.encode())


def names(region: str) -> tuple[str, ...]:
    """The names of services, and those of buckets."""
    return (f"*.{DOMAIN}", f"*.{region}.{DOMAIN}", f"*.s3.{region}.{DOMAIN}")


def serve(services: Services, folder: Path, *, trusted: KeyPair, region: str, address: str, emulator: str) -> None:
    """Answer at `address` as AWS, with what `emulator` (host:port) says."""
    leaf = issue(trusted, Request(common_name="aws", names=names(region), server=True))
    certificate = folder / "aws.pem"
    certificate.write_bytes(leaf.certificate + leaf.key)
    configuration = folder / "front.cfg"
    configuration.write_text(CONFIGURATION.format(address=address, certificate=certificate, emulator=emulator))
    services.start("front", "haproxy", "-db", "-f", str(configuration))
