"""A Kubernetes client with the kubelet's identity. It uses only the standard library, so that workers can run it."""

import http.client
import json
from typing import Final

from kube_ha.node.base import cluster_ca
from kube_ha.node.kubernetes.api.https_client import HttpsClient

CERTIFICATE: Final = "/var/lib/kubelet/pki/kubelet-client-current.pem"
"""Path of the kubelet's client certificate. A worker has joined the cluster once this file exists. The kubeconfig is no
such sign, because it is created before the join completes.
"""
AUTHORITY: Final = "/etc/kubernetes/pki/ca.crt"
TIMEOUT: Final = 10.0


class NodeClient(HttpsClient):
    def __init__(self, server: str, timeout: float = TIMEOUT) -> None:
        super().__init__(server, timeout)

    def _connect(self, timeout: float) -> http.client.HTTPConnection:
        tls = cluster_ca.tls_context(AUTHORITY)
        # The certificate rotates.
        tls.load_cert_chain(CERTIFICATE)
        return http.client.HTTPSConnection(self._server, timeout=timeout, context=tls)

    def _describe(self, request: str, status: int, content: str) -> str:
        try:
            return str(json.loads(content)["message"])
        except (ValueError, LookupError, TypeError):
            return f"the API returned HTTP {status} for {request}"
