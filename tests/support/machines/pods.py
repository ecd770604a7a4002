"""Pods that run a Python program with the machine's own interpreter: no image has to come from a registry."""

from typing import Any, Final

FOLDERS: Final = ("usr", "lib", "lib64")


def python(node: str, program: str, *arguments: str) -> dict[str, Any]:
    """What `kubectl run --overrides` takes for one on `node`, be it a master."""
    placed = {"nodeName": node, "restartPolicy": "OnFailure", "tolerations": [{"operator": "Exists"}]}
    return {"spec": {**placed, **running("-c", program, *arguments)}}


def running(*arguments: str) -> dict[str, Any]:
    """The part of a pod's spec that says what it runs: Python with these arguments."""
    return {
        "containers": [
            {
                "name": "python",
                "image": "registry.k8s.io/pause:3.10.2",
                "imagePullPolicy": "Never",
                "command": ["/usr/bin/python3", *arguments],
                "volumeMounts": [{"name": name, "mountPath": f"/{name}", "readOnly": True} for name in FOLDERS],
            }
        ],
        "volumes": [{"name": name, "hostPath": {"path": f"/{name}"}} for name in FOLDERS],
    }
