"""Inject faults into an AWS cluster through the EC2 API: stop instances, and cut off zones with a network ACL.

Before a drill changes a resource, it records the previous state in `kube-ha:drill` tags. If the drill crashes, a later
run can use these tags to revert the faults. Only resources with the cluster's tag are changed.

The drill's host must reach port 2381 of the etcd members and port 6443 of the control plane nodes.
"""

import time
from base64 import b64decode
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

import boto3
from botocore.exceptions import BotoCoreError, ClientError

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clouds import aws_cut
from kube_ha.drills.clouds.aws_cut import DRILL_TAG, tags
from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.fault import (
    Configure,
    Cut,
    Define,
    Drain,
    Inject,
    Kill,
    Machine,
    Overload,
    PowerOff,
    Roll,
    TargetSelector,
)
from kube_ha.drills.results.conditions import user_data_hash
from kube_ha.node.clouds.aws import CLUSTER_TAG, MACHINE_TAG
from kube_ha.node.clouds.aws_routes import filters, node_address
from kube_ha.node.kubernetes.api.errors import ApiError

ROLE_TAG: Final = "kube-ha:role"
EXISTING_STATES: Final = ("pending", "running", "stopping", "stopped")
ZONE_TARGETS: Final = frozenset({TargetSelector.ZONE_OF_LEADER, TargetSelector.ZONE_OF_BALANCER})
STOP_SECONDS: Final = 600.0
"""Maximum wait for an EC2 instance to finish stopping, so that it can be started again.

An unresponsive instance takes several minutes to stop.
"""
POLL_SECONDS: Final = 2.0
NOT_STARTABLE_ERRORS: Final = frozenset({"IncorrectInstanceState", "InvalidInstanceID.NotFound"})
"""EC2 error codes that mean an instance cannot be started, because it is still stopping or is being replaced."""


def connect(region: str, cluster: str, config: Path) -> AwsInjector:
    """Return a fault injector for an AWS cluster. It uses the AWS credentials from the environment.

    Raises:
        DrillError: The kubeconfig at `config`, which is needed to look up node names, is invalid.
    """
    api = Api(kubeconfig.load(config))
    return AwsInjector(boto3.client("ec2", region_name=region), cluster, lambda: node_names_by_address(api))


def node_names_by_address(api: Api) -> Mapping[str, str]:
    try:
        items = api.call("GET", "/api/v1/nodes")["items"]
    except ApiError as error:
        raise InjectionError(f"cannot list Nodes to find the names of the control plane nodes: {error}") from error
    return {
        entry["address"]: node["metadata"]["name"]
        for node in items
        for entry in node.get("status", {}).get("addresses", ())
        if entry["type"] == "InternalIP"
    }


class AwsInjector:
    """Injects faults into one AWS cluster through the EC2 API.

    `ec2` is a boto3 client. `node_names` is a function that returns a map from IP address to Node name.
    """

    inside = False
    recovery_seconds = 900.0
    probe_pace = 1.0

    def __init__(self, ec2: Any, cluster: str, node_names: Callable[[], Mapping[str, str]]) -> None:
        self._ec2, self._cluster, self._node_names = ec2, cluster, node_names
        self._instances: dict[str, str] = {}
        """Maps each machine name to its EC2 instance ID."""

    def machines(self) -> Sequence[Machine]:
        instances = sorted(self._describe_instances(), key=lambda instance: str(instance["LaunchTime"]))
        if not instances:
            raise InjectionError(
                f"no instance has the tag {CLUSTER_TAG}={self._cluster}. Check the cluster name and the"
                f" region. Clusters found in this region: {self._known_clusters()}"
            )
        node_names = self._node_names()
        names = {instance["InstanceId"]: self._name(instance, node_names) for instance in instances}
        # During a replacement, a machine briefly has two instances. Use the newer instance.
        by_name = {names[instance["InstanceId"]]: instance for instance in instances}
        self._instances = {name: instance["InstanceId"] for name, instance in by_name.items()}
        external = any(tags(instance)[ROLE_TAG] == "member" for instance in instances)
        return [_machine(name, instance, "member" if external else "master") for name, instance in by_name.items()]

    def program(self) -> str:
        with _as_injection_error("read the user data of the instances"):
            responses = [
                self._ec2.describe_instance_attribute(InstanceId=instance["InstanceId"], Attribute="userData")
                for instance in self._describe_instances()
            ]
        return user_data_hash(b64decode(response["UserData"].get("Value", "")).decode() for response in responses)

    def incarnation(self, machine: str) -> str:
        # During a replacement, some instances may have no name yet.
        with suppress(InjectionError):
            self.machines()
        return self._instances.get(machine, "")

    def unsupported_reason(self, step: Inject) -> str | None:
        match step:
            case Kill() | PowerOff() | Roll() | Drain() | Define() | Overload():
                return None
            case Cut(how="silent", target=target) if target in ZONE_TARGETS:
                return None
            case Cut():
                return (
                    "needs a kind of network failure that drills cannot inject on AWS. On AWS, a drill can"
                    " only drop all packets of a whole zone"
                )
            case Configure():
                return "needs to write to the stack's bucket, which drills do only on local stacks"
            case _:
                return "needs to run commands on machines, which the EC2 API does not support"

    def kill(self, machine: str) -> None:
        """Stop the instance without an OS shutdown, so that unsynced data is lost."""
        self._stop(machine, skip_shutdown=True)

    def power_off(self, machine: str) -> None:
        self._stop(machine, skip_shutdown=False)

    def cut(self, target: str, how: str) -> None:
        if how != "silent":
            raise InjectionError(
                f"cannot cut off {target} with a network cut of kind `{how}`. AWS drills support only the"
                " kind `silent`, which drops all packets with a network ACL"
            )
        with _as_injection_error(f"cut {target}"):
            aws_cut.cut(self._ec2, self._cluster, target)

    def signal(self, machine: str, program: str, signal: str) -> None:
        raise self._unsupported(f"SIG{signal} to {program}", machine)

    def wipe(self, machine: str) -> None:
        raise self._unsupported("wipe", machine)

    def fill(self, machine: str) -> None:
        raise self._unsupported("fill", machine)

    def slow(self, machine: str, what: str) -> None:
        raise self._unsupported(f"slow {what}", machine)

    def change_flag(self, *, broken: bool) -> None:
        raise InjectionError(f"cannot change a flag of {self._cluster}: drills do this only on local stacks")

    def rollout_problems(self, *, broken: bool) -> list[str]:
        return []

    def run(self, machine: str, *command: str, timeout: float = 20) -> str:
        raise self._unsupported(" ".join(command), machine)

    def heal(self) -> None:
        """Reconnect the zones that a drill cut off, and start the instances that it stopped.

        Instances that their Auto Scaling group has already replaced are skipped.
        """
        with _as_injection_error(f"revert the faults in {self._cluster}"):
            aws_cut.heal(self._ec2, self._cluster)
            self._restart_stopped()

    def _stop(self, machine: str, *, skip_shutdown: bool) -> None:
        if machine not in self._instances:
            raise InjectionError(
                f"machine {machine} was not found in cluster {self._cluster}. The cluster's machines are:"
                f" {', '.join(self._instances)}."
            )
        instance = self._instances[machine]
        with _as_injection_error(f"stop {machine}"):
            self._ec2.create_tags(Resources=[instance], Tags=[{"Key": DRILL_TAG, "Value": self._cluster}])
            self._ec2.stop_instances(InstanceIds=[instance], SkipOsShutdown=skip_shutdown)

    def _restart_stopped(self) -> None:
        deadline = time.monotonic() + STOP_SECONDS
        while stopped := self._describe_instances(**{f"tag:{DRILL_TAG}": self._cluster}):
            waiting = [instance["InstanceId"] for instance in stopped if not self._try_start(instance)]
            if waiting and time.monotonic() > deadline:
                raise InjectionError(
                    f"a drill stopped these instances, and could not start them again within {STOP_SECONDS:g}"
                    f" s: {', '.join(waiting)}. Check them in the EC2 console"
                )
            time.sleep(POLL_SECONDS if waiting else 0)

    def _try_start(self, instance: Mapping[str, Any]) -> bool:
        """Start an instance that a drill stopped, and remove its `kube-ha:drill` tag.

        Return False if the instance is still stopping or is being terminated.
        """
        instance_id = instance["InstanceId"]
        try:
            self._ec2.start_instances(InstanceIds=[instance_id])
        except ClientError as error:
            if error.response["Error"]["Code"] not in NOT_STARTABLE_ERRORS:
                raise
            return False
        self._ec2.delete_tags(Resources=[instance_id], Tags=[{"Key": DRILL_TAG}])
        return True

    def _describe_instances(self, **extra_filters: str) -> list[dict[str, Any]]:
        """Return the cluster's instances, except terminated and terminating instances."""
        tag_filters = filters({f"tag:{CLUSTER_TAG}": self._cluster, **extra_filters})
        states = {"Name": "instance-state-name", "Values": list(EXISTING_STATES)}
        roles = {"Name": "tag-key", "Values": [ROLE_TAG]}
        with _as_injection_error(f"list the instances of {self._cluster}"):
            pages = self._ec2.get_paginator("describe_instances").paginate(Filters=[*tag_filters, states, roles])
            return [
                instance
                for page in pages
                for reservation in page["Reservations"]
                for instance in reservation["Instances"]
            ]

    def _name(self, instance: Mapping[str, Any], node_names: Mapping[str, str]) -> str:
        address = node_address(instance["NetworkInterfaces"][0])
        tagged_name, node = tags(instance).get(MACHINE_TAG), node_names.get(address)
        if tagged_name and tagged_name in node_names.values() and node != tagged_name:
            raise InjectionError(
                f"the kubeconfig is for another cluster: its Node {tagged_name} does not have the address of"
                f" the EC2 instance with that name ({address}). Pass this cluster's kubeconfig with"
                " --kubeconfig."
            )
        if not (name := tagged_name or node):
            raise InjectionError(
                f"cannot find the machine name of EC2 instance {instance['InstanceId']}. It has no"
                f" {MACHINE_TAG} tag, and no Node has its address {address}. If the instance is still"
                " starting, wait and try again."
            )
        return name

    def _known_clusters(self) -> str:
        reservations = self._ec2.describe_instances(Filters=[{"Name": "tag-key", "Values": [CLUSTER_TAG]}])[
            "Reservations"
        ]
        clusters = {
            tags(instance)[CLUSTER_TAG] for reservation in reservations for instance in reservation["Instances"]
        }
        return ", ".join(sorted(clusters)) or "none"

    def _unsupported(self, action: str, machine: str) -> InjectionError:
        return InjectionError(f"cannot run '{action}' on {machine}: the EC2 API cannot run commands on machines")


def _machine(name: str, instance: Mapping[str, Any], etcd_role: str) -> Machine:
    role = tags(instance)[ROLE_TAG]
    address = node_address(instance["NetworkInterfaces"][0])
    return Machine(name, role, instance["Placement"]["AvailabilityZone"], address, member=role == etcd_role)


@contextmanager
def _as_injection_error(action: str) -> Iterator[None]:
    try:
        yield
    except (ClientError, BotoCoreError) as error:
        raise InjectionError(f"cannot {action}: {error}") from error
