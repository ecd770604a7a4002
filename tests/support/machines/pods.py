"""Pods that run a Python program with the machine's own interpreter, so that no image is pulled."""

from typing import Any, Final

FOLDERS: Final = ("usr", "lib", "lib64")


def python(node: str, program: str, *arguments: str) -> dict[str, Any]:
    """Return the `kubectl run --overrides` value for a pod on `node`, which may be a control plane node."""
    placed = {"nodeName": node, "restartPolicy": "OnFailure", "tolerations": [{"operator": "Exists"}]}
    return {"spec": {**placed, **python_spec("-c", program, *arguments)}}


def python_spec(*arguments: str) -> dict[str, Any]:
    """Return the containers and volumes of a pod that runs Python with these arguments."""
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
