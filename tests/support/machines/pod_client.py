"""A program for a pod that writes through the `kubernetes` Service, over a reused connection and with one retry.

It writes its own counters, so they outlive the pod. It may use only the standard library.
"""

import http.client
import json
import os
import signal
import socket
import ssl
import sys
import time
from pathlib import Path

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
PATH = "/api/v1/namespaces/default/configmaps/pod-client"


def write(connection: http.client.HTTPSConnection, content: str) -> bool:
    token = (ACCOUNT / "token").read_text()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/merge-patch+json"}
    try:
        connection.request("PATCH", PATH, content, headers)
        response = connection.getresponse()
        response.read()
    except (OSError, http.client.HTTPException):
        connection.close()
        return False
    return response.status == http.client.OK


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    tls = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
    connection = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], timeout=1, context=tls)
    name, counts = f"{socket.gethostname()}-{time.time():.0f}", {"written": 0, "retried": 0, "failed": 0}
    for _ in range(50_000):
        content = json.dumps({"data": {name: json.dumps(counts)}})
        outcome = "written" if write(connection, content) else "retried" if write(connection, content) else "failed"
        # On a new node, the pod may start before kube-proxy. Count only from the first successful write.
        if counts["written"] or outcome == "written":
            counts[outcome] += 1
        time.sleep(0.2)


if __name__ == "__main__":
    main()
