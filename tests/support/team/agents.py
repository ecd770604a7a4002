"""Simulate what the agents write to the bucket. No machine boots, so nothing tests that a setting takes effect."""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from kube_ha.components.aws.policies import MACHINE_TAG, ROLE_TAG
from kube_ha.node import configuration
from kube_ha.node.base.machine import Role
from kube_ha.node.clouds.aws import tag
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.heartbeat import Heartbeat
from tests.emulation.runs.pending_instances import put_in_service


class Agents:
    def __init__(self, aws, topology, uid, bucket):
        self.aws, self.topology, self.uid, self.bucket = aws, topology, uid, bucket
        self.applied = {}
        """Maps each revision that the agents have reported as applied to its content."""

    def instances(self):
        """Return the role and the instance ID of each machine, by name."""
        groups = self.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]
        # A group without a data volume does not know the names of its machines.
        names = (machine.name for machine in self.topology.masters)
        return {
            tag(group, MACHINE_TAG) or next(names): (Role(tag(group, ROLE_TAG)), instance["InstanceId"])
            for group in groups
            for instance in group["Instances"]
        }

    def put(self, key, document):
        self.aws(
            "s3", "put_object", Bucket=self.bucket, Key=key, Body=document.encode(), ContentType="application/json"
        )

    def report_ready(self):
        put_in_service(self.aws)
        for name, (_, instance) in self.instances().items():
            heartbeat = Heartbeat(time=time.time(), instance=instance, ready=True, phase="ready", message="")
            self.put(Keys(self.uid).heartbeat(name), heartbeat)

    def apply_desired_settings(self):
        if not self.aws("s3", "list_objects_v2", Bucket=self.bucket, Prefix=configuration.DESIRED)["KeyCount"]:
            return
        desired = json.load(self.aws("s3", "get_object", Bucket=self.bucket, Key=configuration.DESIRED)["Body"])
        if (revision := desired["revision"]) not in self.applied:
            self.applied[revision] = desired
            roles = {name: role for name, (role, _) in self.instances().items()}
            progress = configuration.Progress(applied=roles, workers_done=True)
            self.put(configuration.progress_key(self.uid, revision), progress)

    @contextmanager
    def applying_settings(self):
        stopped = threading.Event()

        def loop():
            while not stopped.wait(1):
                self.apply_desired_settings()

        with ThreadPoolExecutor() as pool:
            running = pool.submit(loop)
            try:
                yield
            finally:
                stopped.set()
                running.result()
