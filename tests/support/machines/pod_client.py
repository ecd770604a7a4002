"""A pod's program: writes through the `kubernetes` Service over a kept connection, with one retry. What it writes is
how that went so far, so it outlives the pod. Only the standard library.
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
        answer = connection.getresponse()
        answer.read()
    except (OSError, http.client.HTTPException):
        connection.close()
        return False
    return answer.status == http.client.OK


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    tls = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
    connection = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], timeout=1, context=tls)
    name, counts = f"{socket.gethostname()}-{time.time():.0f}", {"written": 0, "retried": 0, "failed": 0}
    for _ in range(50_000):
        content = json.dumps({"data": {name: json.dumps(counts)}})
        outcome = "written" if write(connection, content) else "retried" if write(connection, content) else "failed"
        # On a new node it may start before kube-proxy.
        if counts["written"] or outcome == "written":
            counts[outcome] += 1
        time.sleep(0.2)


if __name__ == "__main__":
    main()
