"""TLS for the SDKs of Azure and Google Cloud, which send their requests with the `requests` library."""

import re
from functools import cached_property
from ssl import SSLContext
from typing import Any, Final

from requests.adapters import HTTPAdapter

from kube_ha import cluster_tls
from kube_ha.operations.base.refused import RefusedError

UNVERIFIED: Final = re.compile(r"certificate verify failed: (.+?) \(_ssl\.c")
"""Pattern of Python's message for a refused certificate. Some Azure credentials keep only the text of that error."""


class TlsAdapter(HTTPAdapter):
    """Transport that accepts the same certificates as the cloud's Pulumi provider.

    `requests` alone ignores the system's CAs and SSL_CERT_FILE, and applies strict X.509 checks. It still adds the CAs
    of its own bundle, or those of REQUESTS_CA_BUNDLE.
    """

    @cached_property
    def _tls(self) -> SSLContext:
        return cluster_tls.client_context(None)

    def build_connection_pool_key_attributes(self, *arguments: Any, **options: Any) -> Any:
        host, pool = super().build_connection_pool_key_attributes(*arguments, **options)
        return host, {**pool, "ssl_context": self._tls}


def raise_if_unverified(cloud: str, error: Exception) -> None:
    """Raise `RefusedError` if an SDK's error was caused by a certificate that could not be verified."""
    if match := UNVERIFIED.search(str(error)):
        raise RefusedError(
            f"cannot verify the TLS certificate of {cloud}: {match[1]}. {cluster_tls.PROXY_ADVICE}"
        ) from None
