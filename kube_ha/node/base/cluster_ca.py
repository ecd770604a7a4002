"""TLS settings for connections between the parts of a cluster."""

import ssl
from pathlib import Path


def tls_context(ca_file: Path | str | None = None, purpose: ssl.Purpose = ssl.Purpose.SERVER_AUTH) -> ssl.SSLContext:
    """Return a context that trusts the CAs in `ca_file`, or the system's CAs if that is None.

    Strict X.509 checks are turned off, as in Kubernetes and etcd. With them, Python 3.13 and newer refuse a CA without
    a key identifier or key usage, so the result would depend on the machine's Debian release.
    """
    context = ssl.create_default_context(purpose, cafile=ca_file)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
