"""A stateful test application: one pod with a persistent volume."""

import json
from typing import Any, Final

from kube_ha.node.kubernetes.containerd import SANDBOX_IMAGE
from tests.emulation.providers.aws.connection import Aws
from tests.emulation.runs.region.cluster import Cluster

NAME: Final = "keeps"
CLAIM: Final = f"data-{NAME}-0"
LARGER: Final = "2Gi"
MOUNTED: Final = "/var/lib/kubelet/pods/*/volumes/kubernetes.io~csi/{volume}/mount"
MANIFEST: Final = {
    "apiVersion": "apps/v1",
    "kind": "StatefulSet",
    "metadata": {"name": NAME},
    "spec": {
        "serviceName": NAME,
        "selector": {"matchLabels": {"app": NAME}},
        "template": {
            "metadata": {"labels": {"app": NAME}},
            "spec": {
                "containers": [
                    {"name": "app", "image": SANDBOX_IMAGE, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
                ]
            },
        },
        "volumeClaimTemplates": [
            {
                "metadata": {"name": "data"},
                "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
            }
        ],
    },
}


class Application:
    """The test application, deployed on construction and observed as a cluster user would."""

    def __init__(self, cluster: Cluster, aws: Aws) -> None:
        self.cluster, self.kubectl, self.aws = cluster, cluster.kubectl, aws
        self.kubectl.create(MANIFEST)

    def runs_on(self) -> str:
        """Return the ID of the instance that runs the pod, or an empty string if the pod is not running."""
        names = {
            pod["spec"].get("nodeName")
            for pod in self.kubectl.get("pods", f"--selector=app={NAME}")["items"]
            if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]
        }
        return next(
            (instance_id for instance_id, node in self.cluster.nodes().items() if node["metadata"]["name"] in names), ""
        )

    def has_moved_from(self, instance_id: str) -> bool:
        return self.runs_on() not in ("", instance_id)

    def volume(self) -> dict[str, Any]:
        claim = self.kubectl.get("persistentvolumeclaim", CLAIM)
        return self.kubectl.get("persistentvolume", claim["spec"]["volumeName"])

    def write(self, text: str) -> None:
        self._run_in_volume(f"echo '{text}' > written && sync")

    def read(self) -> str:
        return self._run_in_volume("cat written").strip()

    def _run_in_volume(self, command: str) -> str:
        folder = MOUNTED.format(volume=self.volume()["metadata"]["name"])
        return self.cluster.region.machines[self.runs_on()].run("sh", "-c", f"cd {folder} && {command}")

    def grow(self) -> None:
        """Request a larger volume and wait until AWS has resized it.

        This does not wait for the file system to grow. That needs `CAP_SYS_RESOURCE`, which containers lack on some
        hosts.
        """
        patch = {"spec": {"resources": {"requests": {"storage": LARGER}}}}
        self.kubectl.run("patch", "persistentvolumeclaim", CLAIM, f"--patch={json.dumps(patch)}")
        self.cluster.wait("the volume is resized", lambda: self.volume()["spec"]["capacity"]["storage"] == LARGER)

    def remove(self) -> None:
        """Delete the application and its claim, and wait until the EBS volume is deleted."""
        volume = self.volume()["spec"]["csi"]["volumeHandle"]
        self.kubectl.run("delete", "statefulset", NAME)
        self.kubectl.run("delete", "persistentvolumeclaim", CLAIM, "--wait=false")

        def is_deleted() -> bool:
            return volume not in {entry["VolumeId"] for entry in self.aws("ec2", "describe_volumes")["Volumes"]}

        self.cluster.wait(f"{volume} is deleted with its claim", is_deleted)
