"""The AWS adapter. It uses boto3 and the instance metadata service, with only the instance's IAM role.

The adapter relies on these tags:

    kube-ha:cluster   The stack. The role may change only resources with this tag.
    kube-ha:uid       The cluster's random ID.
    kube-ha:role      `master` or `member`.
    kube-ha:machine   The stable machine name, on a single-instance group, its instance and its volume.
    kube-ha:pods      `routed` on route tables that hold the routes to pods.

In a group with several instances, each instance claims a name with a conditional write to the bucket (`aws_slots`).
"""

import json
import os
import time
from base64 import b64encode
from collections.abc import Collection, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, Final

import boto3
from botocore.config import Config
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from kube_ha.node.agent.cloud import OUTAGES, Cloud, CloudError, Instance, NotFoundError
from kube_ha.node.agent.clouds import aws_network, aws_slots
from kube_ha.node.agent.clouds.aws_circuit_breaker import CircuitBreaker
from kube_ha.node.agent.clouds.aws_errors import translate_errors
from kube_ha.node.agent.clouds.aws_objects import Objects
from kube_ha.node.agent.clouds.aws_routes import PodRoutes, filters
from kube_ha.node.agent.clouds.ec2_metadata import Metadata

CONNECT_SECONDS: Final = 1
"""Timeout for connecting to one IP address of an AWS service.

It is short because the client tries each address in turn, and S3 has as many as eight addresses.
"""

READ_TIMEOUT_SECONDS: Final = 3

OBJECT_SECONDS: Final = 2
"""Read timeout for small S3 objects.

It is short because a slow read delays the agent's next etcd health check. AWS recommends short timeouts for
latency-sensitive applications.
"""

TRANSFER_SECONDS: Final = 60
"""Time without any data after which a file upload to S3 or a download from S3 fails."""

ATTACH_SECONDS: Final = 60
"""Time to wait for an attached EBS volume to appear as a block device.

If a terminating instance still holds the volume, the agent tries to attach it again later.
"""

LEAVE_SECONDS: Final = 240
"""Seconds to wait for each phase of this instance's termination.

First, the Auto Scaling group starts the termination. Then the load balancer drains the instance. Draining takes two
minutes or more, even with a short deregistration delay.
"""

NO_HOOK_YET: Final = "No active Lifecycle Action"
"""Text of the error that Auto Scaling returns if an instance's lifecycle hook has not started yet.

The hook starts only after the load balancer has drained the instance.
"""

FILTER_VALUES: Final = 200
"""Maximum number of values in an EC2 filter."""

DEVICE: Final = "/dev/sdf"
"""Device name for attaching the etcd volume.

The EC2 API requires a name, but Nitro instances ignore it. The agent finds the volume by its serial number instead.
"""

DISKS: Final = Path("/dev/disk/by-id")
METRICS_NAMESPACE: Final = "kube-ha"
CLUSTER_TAG: Final = "kube-ha:cluster"
MACHINE_TAG: Final = "kube-ha:machine"
PODS_TAG: Final = "kube-ha:pods"
UID_TAG: Final = "kube-ha:uid"
TERMINATED_STATE: Final = "Terminated"


def connect(bucket: str) -> Cloud:
    return Aws(bucket)


class Aws(Objects):
    """The `Cloud` adapter for AWS. `run` executes local commands, and `disks` is the directory where volumes appear."""

    def __init__(self, bucket: str, run: aws_network.Run = aws_network.run, disks: Path = DISKS) -> None:
        super().__init__(
            bucket, lambda: self._client("s3", OBJECT_SECONDS), lambda: self._client("s3", TRANSFER_SECONDS)
        )
        self._metadata = Metadata()
        self._run, self._disks = run, disks
        self._clients: dict[tuple[str, int], Any] = {}
        self._slot: str | None = None

    def instance(self) -> Instance:
        identity = self._metadata("instance-id")
        group = self._group(identity)
        member = next(entry for entry in group["Instances"] if entry["InstanceId"] == identity)
        zone = self._metadata("placement/availability-zone")
        return Instance(
            id=identity,
            group=group["AutoScalingGroupName"],
            machine=self._machine(identity, group),
            zone=zone,
            address=self._metadata("local-ipv4"),
            template=version(member["LaunchTemplate"]),
            desired_template=version(group["LaunchTemplate"]),
            provider_id=f"aws:///{zone}/{identity}",
        )

    def take_address(self, address: str) -> None:
        # After a reboot the address is still assigned, so avoid the EC2 API, which may be unavailable.
        if address not in self._metadata.interface("local-ipv4s", "").split():
            interface = self._metadata.interface("interface-id")
            with translate_errors(address):
                reassign = self._is_held_by_cluster(address, interface)
                self._ec2.assign_private_ip_addresses(
                    NetworkInterfaceId=interface, PrivateIpAddresses=[address], AllowReassignment=reassign
                )
        device = aws_network.device_of(self._metadata("mac"))
        for command in aws_network.commands(device, address, self._metadata.interface("subnet-ipv4-cidr-block")):
            self._run(command)

    def attach_volume(self) -> str:
        volume = self._volume()
        identity = volume["VolumeId"]
        instance_id = self._metadata("instance-id")
        if instance_id not in {attachment["InstanceId"] for attachment in volume["Attachments"]}:
            with translate_errors(identity):
                self._ec2.attach_volume(VolumeId=identity, InstanceId=instance_id, Device=DEVICE)
        # Debian names a Nitro disk by its serial number, which is the volume ID without the dash.
        disk = self._disks / f"nvme-Amazon_Elastic_Block_Store_{identity.replace('-', '')}"
        deadline = time.monotonic() + ATTACH_SECONDS
        while not disk.exists():
            if time.monotonic() > deadline:
                raise CloudError(
                    f"volume {identity} was attached but did not appear as {disk} within {ATTACH_SECONDS} s"
                )
            time.sleep(0.2)
        return str(disk)

    def secret(self, name: str) -> bytes:
        with translate_errors(name):
            response = self._client("secretsmanager").get_secret_value(SecretId=f"kube-ha/{self._uid}/{name}")
        return str(response["SecretString"]).encode()

    def keep_secret(self, name: str, content: bytes) -> None:
        with translate_errors(name):
            self._client("secretsmanager").put_secret_value(
                SecretId=f"kube-ha/{self._uid}/{name}", SecretString=content.decode()
            )

    def wrap(self, content: bytes) -> bytes:
        # KMS encrypts at most 4 KiB, so use envelope encryption with a new data key.
        with translate_errors("wrap"):
            key = self._client("kms").generate_data_key(KeyId=f"alias/kube-ha/{self._cluster}", KeySpec="AES_256")
        nonce = os.urandom(12)
        wrapped = {
            "key": b64encode(key["CiphertextBlob"]).decode(),
            "nonce": b64encode(nonce).decode(),
            "content": b64encode(AESGCM(key["Plaintext"]).encrypt(nonce, content, None)).decode(),
        }
        return json.dumps(wrapped).encode()

    def report(
        self, *, ready: bool, phase: str, message: str, certificate_days: float | None, concerns: Collection[str]
    ) -> None:
        cluster = [{"Name": "Cluster", "Value": self._cluster}]
        machine = [{"Name": "Machine", "Value": self._slot or self._metadata("instance-id")}]
        values = {
            "Unwell": 0.0 if ready else 1.0,
            "CertificateDays": certificate_days,
            "Concerns": float(len(concerns)),
            "Outages": float(len(OUTAGES.intersection(concerns))),
        }
        data = [
            {"MetricName": name, "Value": value, "Unit": "None", "Dimensions": dimensions}
            for name, value in values.items()
            if value is not None
            for dimensions in (cluster, cluster + machine)
        ]
        with translate_errors("report"):
            self._client("cloudwatch").put_metric_data(Namespace=METRICS_NAMESPACE, MetricData=data)

    def route(self, cidr: str, via: str | None = None) -> None:
        with translate_errors(cidr):
            interface = self._metadata.interface("interface-id") if via is None else self._routes.interface_of(via)
            self._routes.set_route(cidr, interface)

    def routes(self) -> dict[str, str]:
        with translate_errors("routes"):
            return self._routes.list_routes()

    def unroute(self, cidr: str, via: str) -> None:
        with translate_errors(cidr):
            self._routes.delete_route(cidr, via)

    def blackhole(self, cidr: str) -> None:
        """Do nothing, because a VPC cannot create blackhole routes.

        No such route is needed: the NAT gateway does not forward traffic for private ranges, such as the pod range.
        """

    def replace_worker(self, instance: str) -> None:
        with translate_errors(instance):
            self._replace(instance)

    def terminated(self, instances: Collection[str]) -> set[str]:
        terminated_ids, instance_ids = set(), sorted(instances)
        for offset in range(0, len(instance_ids), FILTER_VALUES):
            ids = instance_ids[offset : offset + FILTER_VALUES]
            # Do not filter by the stack's tag, because terminated instances lose their tags.
            criteria = {"instance-id": ids, "instance-state-name": ["terminated"]}
            with translate_errors("instances"):
                response = self._ec2.describe_instances(
                    Filters=[{"Name": name, "Values": values} for name, values in criteria.items()]
                )
            terminated_ids |= {
                entry["InstanceId"] for reservation in response["Reservations"] for entry in reservation["Instances"]
            }
        return terminated_ids

    def replace_me(self, reason: str) -> None:
        with translate_errors(reason):
            self._replace(self._metadata("instance-id"))
        deadline = time.monotonic() + LEAVE_SECONDS
        while not self.ending():
            if time.monotonic() > deadline:
                raise CloudError(
                    f"the Auto Scaling group did not start terminating this instance within {LEAVE_SECONDS} s"
                )
            time.sleep(1)
        self.let_go()

    def _replace(self, instance: str) -> None:
        self._autoscaling.terminate_instance_in_auto_scaling_group(
            InstanceId=instance, ShouldDecrementDesiredCapacity=False
        )

    def ending(self) -> bool:
        try:
            return self._metadata("autoscaling/target-lifecycle-state") == TERMINATED_STATE
        except NotFoundError:
            return False

    def stay(self) -> None:
        for hook in self._hooks():
            try:
                with translate_errors(hook["LifecycleHookName"]):
                    self._autoscaling.record_lifecycle_action_heartbeat(**hook)
            except CloudError as error:
                if NO_HOOK_YET not in str(error):
                    raise

    def let_go(self) -> None:
        deadline = time.monotonic() + LEAVE_SECONDS
        for hook in self._hooks():
            while not self._complete_lifecycle_action(hook, last=time.monotonic() > deadline):
                time.sleep(1)

    def _hooks(self) -> list[dict[str, str]]:
        """Return the lifecycle hooks of this instance's Auto Scaling group, each as keyword arguments for boto3."""
        identity = self._metadata("instance-id")
        group = self._group(identity)["AutoScalingGroupName"]
        with translate_errors(group):
            hooks = self._autoscaling.describe_lifecycle_hooks(AutoScalingGroupName=group)["LifecycleHooks"]
        return [
            {"AutoScalingGroupName": group, "LifecycleHookName": hook["LifecycleHookName"], "InstanceId": identity}
            for hook in hooks
        ]

    def _complete_lifecycle_action(self, hook: Mapping[str, str], *, last: bool) -> bool:
        """Complete an Auto Scaling lifecycle action. Return False if the action is not active yet.

        With `last=True`, raise `CloudError` instead of returning False.
        """
        try:
            with translate_errors(hook["LifecycleHookName"]):
                self._autoscaling.complete_lifecycle_action(**hook, LifecycleActionResult="CONTINUE")
        except CloudError as error:
            if last or NO_HOOK_YET not in str(error):
                raise
            return False
        return True

    def _group(self, identity: str) -> Any:
        with translate_errors(identity):
            instances = self._autoscaling.describe_auto_scaling_instances(InstanceIds=[identity])[
                "AutoScalingInstances"
            ]
            if not instances:
                raise CloudError(f"instance {identity} is not in an Auto Scaling group yet")
            name = instances[0]["AutoScalingGroupName"]
            groups = self._autoscaling.describe_auto_scaling_groups(AutoScalingGroupNames=[name])
        return groups["AutoScalingGroups"][0]

    def _machine(self, identity: str, group: Any) -> str:
        if self._slot is None:
            self._slot = self._metadata.tag(MACHINE_TAG) or aws_slots.claim(
                self,
                f"clusters/{self._uid}/slots/{group['AutoScalingGroupName']}/",
                identity,
                {entry["InstanceId"] for entry in group["Instances"] if entry["LifecycleState"][:11] != "Terminating"},
                role=self._required_tag("kube-ha:role"),
                count=int(group["MaxSize"]),
            )
        return self._slot

    def _is_held_by_cluster(self, address: str, own_interface: str) -> bool:
        """Return whether an instance of this cluster holds the IP address `address`.

        The holder is typically this machine's previous instance.

        Raises:
            CloudError: A network interface outside this cluster holds the address.
        """
        criteria = {"subnet-id": self._metadata.interface("subnet-id"), "addresses.private-ip-address": address}
        holders = self._ec2.describe_network_interfaces(Filters=filters(criteria))["NetworkInterfaces"]
        for holder in holders:
            name = holder["NetworkInterfaceId"]
            if name != own_interface and {"Key": UID_TAG, "Value": self._uid} not in holder.get("TagSet", ()):
                raise CloudError(
                    f"this machine's etcd member needs the IP address {address}, but it is in use by {name},"
                    " a network interface that does not belong to this cluster. Release the address from"
                    " that interface"
                )
        return bool(holders)

    def _volume(self) -> Any:
        criteria = {
            f"tag:{CLUSTER_TAG}": self._cluster,
            f"tag:{MACHINE_TAG}": str(self._metadata.tag(MACHINE_TAG)),
            "availability-zone": self._metadata("placement/availability-zone"),
        }
        with translate_errors("volume"):
            response = self._ec2.describe_volumes(Filters=filters(criteria))["Volumes"]
        # An earlier stack with the same name may have left a retained volume.
        volumes = [volume for volume in response if tag(volume, UID_TAG) in (None, self._uid)]
        if len(volumes) != 1:
            raise CloudError(
                f"cannot attach the etcd volume. The agent found {len(volumes)} EBS volumes for this machine,"
                f" but needs exactly one. Check that one volume matches these EC2 filters: {criteria}"
            )
        return volumes[0]

    @cached_property
    def _routes(self) -> PodRoutes:
        return PodRoutes(self._ec2, {CLUSTER_TAG: self._cluster, PODS_TAG: "routed"})

    @cached_property
    def _uid(self) -> str:
        return self._required_tag(UID_TAG)

    @cached_property
    def _cluster(self) -> str:
        return self._required_tag(CLUSTER_TAG)

    def _required_tag(self, key: str) -> str:
        value = self._metadata.tag(key)
        if value is None:
            raise CloudError(f"this instance has no {key} tag, so it was not launched from a kube-ha launch template")
        return value

    @property
    def _ec2(self) -> Any:
        return self._client("ec2")

    @property
    def _autoscaling(self) -> Any:
        return self._client("autoscaling")

    def _client(self, service: str, answer_seconds: int = READ_TIMEOUT_SECONDS) -> Any:
        if (service, answer_seconds) not in self._clients:
            client = boto3.client(
                service,
                region_name=self._metadata("placement/region"),
                config=Config(
                    connect_timeout=CONNECT_SECONDS,
                    read_timeout=answer_seconds,
                    retries={"mode": "standard", "total_max_attempts": 2},
                ),
            )
            if answer_seconds != TRANSFER_SECONDS:
                CircuitBreaker().watch(client)
            self._clients[service, answer_seconds] = client
        return self._clients[service, answer_seconds]


def version(template: Any) -> str:
    return f"{template['LaunchTemplateId']}:{template['Version']}"


def tag(resource: Any, key: str) -> str | None:
    return next((str(entry["Value"]) for entry in resource.get("Tags", ()) if entry["Key"] == key), None)
