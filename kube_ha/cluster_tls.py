"""TLS settings for connections from a workstation to a cluster's API server."""

import ssl


def client_context(ca_pem: str | None) -> ssl.SSLContext:
    """Return a client context that verifies servers against `ca_pem`, or against the system's CAs if that is None.

    Strict X.509 checks are turned off. With them, Python 3.13 and newer refuse certificates without key identifiers.
    Older managed or kubeadm clusters have such certificates, and kubectl accepts them.
    """
    context = ssl.create_default_context(cadata=ca_pem)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
