"""TLS settings for a workstation's connections: to API servers, to download hosts and to the clouds."""

import ssl
from typing import Final

PROXY_ADVICE: Final = "If a proxy inspects TLS, set SSL_CERT_FILE to a bundle that contains the proxy's CA"


def client_context(ca_pem: str | None) -> ssl.SSLContext:
    """Return a client context that verifies servers against `ca_pem`, or against the system's CAs if that is None.

    Strict X.509 checks are turned off, as in kubectl, Pulumi and curl. They refuse certificates without key
    identifiers, which older clusters have, and CAs whose basic constraints are not critical, such as Zscaler's.
    """
    context = ssl.create_default_context(cadata=ca_pem)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
