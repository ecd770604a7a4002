"""The kubelet's credential provider for Amazon ECR. The kubelet runs a copy of this file, so it imports no kube-ha."""

import json
import subprocess
import sys
from pathlib import Path


def program() -> str:
    return "#!/usr/bin/env python3\n" + Path(__file__).read_text(encoding="utf-8")


def main() -> None:
    host = json.load(sys.stdin)["image"].split("/")[0]
    password = subprocess.check_output(["aws", "ecr", "get-login-password", "--region", host.split(".")[3]], text=True)
    response = {
        "apiVersion": "credentialprovider.kubelet.k8s.io/v1",
        "kind": "CredentialProviderResponse",
        "cacheKeyType": "Registry",
        "auth": {host: {"username": "AWS", "password": password.strip()}},
    }
    json.dump(response, sys.stdout)


if __name__ == "__main__":
    main()
