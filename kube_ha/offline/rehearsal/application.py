"""An application that keeps data, as a cluster's users have them: one pod with a volume."""

import json
from typing import Any, Final

from kube_ha.node.kubernetes.containerd import SANDBOX_IMAGE
from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.rehearsal.region.cluster import Cluster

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
    """Its state as its users see it."""

    def __init__(self, cluster: Cluster, aws: Aws) -> None:
        self.cluster, self.kubectl, self.aws = cluster, cluster.kubectl, aws
        self.kubectl.create(MANIFEST)

    def runs_on(self) -> str:
        """The instance on which its pod runs; empty where it does not."""
        names = {
            pod["spec"].get("nodeName")
            for pod in self.kubectl.get("pods", f"--selector=app={NAME}")["items"]
            if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]
        }
        return next((one for one, node in self.cluster.nodes().items() if node["metadata"]["name"] in names), "")

    def left(self, identity: str) -> bool:
        """Whether its pod runs on another instance than this."""
        return self.runs_on() not in ("", identity)

    def volume(self) -> dict[str, Any]:
        """Its PersistentVolume."""
        claim = self.kubectl.get("persistentvolumeclaim", CLAIM)
        return self.kubectl.get("persistentvolume", claim["spec"]["volumeName"])

    def write(self, text: str) -> None:
        """Into its volume, where its pod runs."""
        self._within(f"echo '{text}' > written && sync")

    def read(self) -> str:
        """The content of its volume."""
        return self._within("cat written").strip()

    def _within(self, command: str) -> str:
        folder = MOUNTED.format(volume=self.volume()["metadata"]["name"])
        return self.cluster.region.machines[self.runs_on()].run("sh", "-c", f"cd {folder} && {command}")

    def grow(self) -> None:
        """Ask for a larger volume, and wait until AWS has made it so. Its file system follows on the worker, which the
        kernel allows to whoever may do anything (`CAP_SYS_RESOURCE`): not to containers of every host."""
        wanted = {"spec": {"resources": {"requests": {"storage": LARGER}}}}
        self.kubectl.run("patch", "persistentvolumeclaim", CLAIM, f"--patch={json.dumps(wanted)}")
        self.cluster.wait("a volume grows", lambda: self.volume()["spec"]["capacity"]["storage"] == LARGER)

    def remove(self) -> None:
        """Delete it with its data, and wait until AWS has the volume no more."""
        volume = self.volume()["spec"]["csi"]["volumeHandle"]
        self.kubectl.run("delete", "statefulset", NAME)
        self.kubectl.run("delete", "persistentvolumeclaim", CLAIM, "--wait=false")

        def gone() -> bool:
            return volume not in {one["VolumeId"] for one in self.aws("ec2", "describe_volumes")["Volumes"]}

        self.cluster.wait(f"{volume} is deleted with its claim", gone)
