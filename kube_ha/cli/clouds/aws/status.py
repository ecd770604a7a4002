"""Reads the state of instances and EKS clusters for `kube-ha status` and `kube-ha logs`."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.cli.status.model import Instance, ManagedPart
from kube_ha.components.aws.policies import MACHINE_TAG, ROLE_TAG, WORKER
from kube_ha.node.base.cloud import Stage
from kube_ha.node.clouds.aws_groups import is_outdated, stage_of, tag
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.policy.clusters import EKS

GROUP: Final = "aws:autoscaling/group:Group"
MAX_GROUP_NAMES: Final = 50
UPDATING: Final = ("CREATING", "UPDATING", "PENDING")


def instances(aws: Aws, resources: Sequence[Resource]) -> Iterator[Instance]:
    for group in groups(aws, resources):
        yield from group_instances(group)


def launch_failures(aws: Aws, resources: Sequence[Resource]) -> Iterator[str]:
    """Yield Auto Scaling's reason for each group that lacks an instance because its last launch has failed."""
    for group in groups(aws, resources):
        if (
            sum(stage_of(entry) in (Stage.STARTING, Stage.SERVING) for entry in group["Instances"])
            >= group["DesiredCapacity"]
        ):
            continue
        name = group["AutoScalingGroupName"]
        with explain_errors(aws.profile):
            listing = aws.client("autoscaling").describe_scaling_activities(AutoScalingGroupName=name, MaxRecords=20)
        launches = (entry for entry in listing["Activities"] if entry.get("Description", "").startswith("Launching"))
        ended = [entry for entry in launches if entry["StatusCode"] in ("Successful", "Failed", "Cancelled")]
        if ended and (last := max(ended, key=lambda entry: entry["StartTime"]))["StatusCode"] != "Successful":
            reason = last.get("StatusMessage") or last["Description"]
            yield f"Auto Scaling cannot launch an instance in {name}: {reason}"


def groups(aws: Aws, resources: Sequence[Resource]) -> Iterator[Mapping[str, Any]]:
    names = [resource["outputs"]["name"] for resource in resources if resource["type"] == GROUP]
    with explain_errors(aws.profile):
        for start in range(0, len(names), MAX_GROUP_NAMES):
            batch = names[start : start + MAX_GROUP_NAMES]
            yield from aws.list_all(
                "autoscaling", "describe_auto_scaling_groups", "AutoScalingGroups", AutoScalingGroupNames=batch
            )


def group_instances(group: Mapping[str, Any]) -> Iterator[Instance]:
    for entry in group["Instances"]:
        state, health = entry["LifecycleState"], entry["HealthStatus"]
        is_serving = state == "InService" and health.lower() == "healthy"
        awaits_agent = state == "Pending:Wait" and tag(group, ROLE_TAG) != WORKER
        yield Instance(
            id=entry["InstanceId"],
            machine=tag(group, MACHINE_TAG) or "",
            role=tag(group, ROLE_TAG) or "",
            zone=entry["AvailabilityZone"],
            outdated=is_outdated(entry, group),
            problem=""
            if is_serving
            else f"the agent has not started on instance {entry['InstanceId']}. Auto Scaling replaces the instance"
            " unless the agent starts in time"
            if awaits_agent
            else f"Auto Scaling reports that instance {entry['InstanceId']} has the state {state} and the health"
            f" status {health}",
        )


def console(aws: Aws, instance: str) -> str:
    """Return the last 64 KB of an instance's serial console output, as text. This works only on Nitro instances."""
    with explain_errors(aws.profile):
        return str(aws.client("ec2").get_console_output(InstanceId=instance, Latest=True).get("Output", ""))


def managed_parts(aws: Aws, resources: Sequence[Resource]) -> Iterator[ManagedPart]:
    eks = aws.client("eks")
    with explain_errors(aws.profile):
        for name in (resource["outputs"]["name"] for resource in resources if resource["type"] == EKS):
            yield managed_part("control plane", eks.describe_cluster(name=name)["cluster"])
            for group in aws.list_all("eks", "list_nodegroups", "nodegroups", clusterName=name):
                yield managed_part(group, eks.describe_nodegroup(clusterName=name, nodegroupName=group)["nodegroup"])


def managed_part(name: str, description: Mapping[str, Any]) -> ManagedPart:
    state = description["status"]
    issues = "; ".join(issue["message"] for issue in description.get("health", {}).get("issues", ()))
    problem = issues or ("" if state in ("ACTIVE", *UPDATING) else state)
    return ManagedPart(name, description.get("version", ""), state, updating=state in UPDATING, problem=problem)
