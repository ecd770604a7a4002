"""Mock EC2 and Auto Scaling resources: launch templates, volumes, groups and lifecycle hooks."""

from typing import Any, Final

from kube_ha.offline.plugins.aws.capacity import await_capacity, drain
from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import (
    Kind,
    Made,
    Properties,
    Request,
    again,
    by_id,
    names,
    pascal,
    pick,
    tag_list,
    tag_specification,
)
from kube_ha.offline.plugins.aws.network import arn, in_region

TEMPLATE: Final = names(
    "imageId instanceType iamInstanceProfile vpcSecurityGroupIds userData instanceInitiatedShutdownBehavior"
    " metadataOptions monitoring blockDeviceMappings tagSpecifications"
)
GROUP_SIZES: Final = (
    "minSize maxSize desiredCapacity healthCheckType healthCheckGracePeriod instanceMaintenancePolicy"
    " capacityRebalance defaultInstanceWarmup mixedInstancesPolicy"
)
HOOK: Final = "autoscalingGroupName lifecycleTransition heartbeatTimeout defaultResult"


def template_data(given: Properties) -> dict[str, Any]:
    data: dict[str, Any] = pascal({name: given[name] for name in TEMPLATE if name in given})
    data["SecurityGroupIds"] = data.pop("VpcSecurityGroupIds", None)
    for mapping in data.get("BlockDeviceMappings", []):
        for flag in ("Encrypted", "DeleteOnTermination"):
            mapping["Ebs"][flag] = mapping["Ebs"][flag] == "true"
    for specification in data.get("TagSpecifications", []):
        specification["Tags"] = tag_list(specification["Tags"])
    if len(given.get("userData", "")) * 3 // 4 > 16 * 1024:
        raise ValueError("userData: User data is limited to 16384 bytes")
    return {name: value for name, value in data.items() if value is not None}


def make_template(aws: Aws, request: Request) -> Made:
    created = aws(
        "ec2",
        "create_launch_template",
        LaunchTemplateName=request.inputs["name"],
        LaunchTemplateData=template_data(request.inputs),
        TagSpecifications=tag_specification("launch-template", request.tags),
    )["LaunchTemplate"]
    resource_id = created["LaunchTemplateId"]
    return Made(
        resource_id, {"arn": arn(aws, f"launch-template/{resource_id}"), "latestVersion": 1, "defaultVersion": 1}
    )


def change_template(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    data = template_data(request.inputs)
    created = aws("ec2", "create_launch_template_version", LaunchTemplateId=identity, LaunchTemplateData=data)
    version = created["LaunchTemplateVersion"]["VersionNumber"]
    aws("ec2", "modify_launch_template", LaunchTemplateId=identity, DefaultVersion=str(version))
    return {"latestVersion": version, "defaultVersion": version}


def make_volume(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    in_region(aws, inputs["availabilityZone"])
    created = aws(
        "ec2",
        "create_volume",
        VolumeType=inputs["type"],
        **pick(inputs, "availabilityZone size iops encrypted kmsKeyId"),
        TagSpecifications=tag_specification("volume", request.tags),
    )
    return Made(created["VolumeId"], {"arn": arn(aws, f"volume/{created['VolumeId']}")})


def group_parameters(given: Properties) -> dict[str, Any]:
    template = given.get("launchTemplate")
    return {
        "AutoScalingGroupName": given["name"],
        **pick(given, GROUP_SIZES),
        "VPCZoneIdentifier": ",".join(given["vpcZoneIdentifiers"]),
        "LaunchTemplate": template and {"LaunchTemplateId": template["id"], "Version": template["version"]},
    }


def make_group(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    group = inputs["name"]
    tags = [pascal({**tag, "resourceId": group, "resourceType": "auto-scaling-group"}) for tag in inputs["tags"]]
    targets = inputs.get("targetGroupArns")
    aws(
        "autoscaling",
        "create_auto_scaling_group",
        **group_parameters(inputs),
        TargetGroupARNs=targets or None,
        Tags=tags,
    )
    aws(
        "autoscaling",
        "enable_metrics_collection",
        AutoScalingGroupName=group,
        Granularity=inputs["metricsGranularity"],
        Metrics=inputs["enabledMetrics"],
    )
    if suspended := inputs.get("suspendedProcesses"):
        aws("autoscaling", "suspend_processes", AutoScalingGroupName=group, ScalingProcesses=suspended)
    await_capacity(aws, inputs)
    (created,) = find_group(aws, group, inputs)
    return Made(group, {"arn": created["AutoScalingGroupARN"]})


def change_group(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    aws("autoscaling", "update_auto_scaling_group", **group_parameters(inputs))
    refresh = inputs.get("instanceRefresh")
    if refresh and inputs.get("mixedInstancesPolicy") != before.get("mixedInstancesPolicy"):
        # The official provider starts the refresh and does not wait for it.
        aws("autoscaling", "start_instance_refresh", AutoScalingGroupName=identity, **pascal(refresh))
    old_arns, new_arns = (set(properties.get("targetGroupArns") or ()) for properties in (before, inputs))
    for action, arns in {"attach": new_arns - old_arns, "detach": old_arns - new_arns}.items():
        if arns:
            change = f"{action}_load_balancer_target_groups"
            aws("autoscaling", change, AutoScalingGroupName=identity, TargetGroupARNs=sorted(arns))
    if any(inputs.get(name) != before.get(name) for name in ("minSize", "desiredCapacity")):
        await_capacity(aws, inputs)
    return {}


def remove_group(aws: Aws, identity: str, state: Properties) -> None:
    drain(aws, identity)
    aws("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName=identity)


find_group = by_id("autoscaling", "describe_auto_scaling_groups", "AutoScalingGroupNames", "AutoScalingGroups")


def make_hook(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    parameters = pick(inputs, HOOK)
    parameters["AutoScalingGroupName"] = parameters.pop("AutoscalingGroupName")
    aws("autoscaling", "put_lifecycle_hook", LifecycleHookName=inputs["name"], **parameters)
    return Made(inputs["name"])


KINDS: Final = {
    "aws:ec2/launchTemplate:LaunchTemplate": Kind(
        inputs=TEMPLATE | names("name updateDefaultVersion tags"),
        named="name",
        replaces=names("name"),
        changing=names("latestVersion defaultVersion"),
        create=make_template,
        update=change_template,
        find=by_id("ec2", "describe_launch_templates", "LaunchTemplateIds", "LaunchTemplates"),
        delete=by_id("ec2", "delete_launch_template", "LaunchTemplateId"),
    ),
    "aws:ebs/volume:Volume": Kind(
        inputs=names("availabilityZone type size iops encrypted kmsKeyId tags"),
        create=make_volume,
        find=by_id("ec2", "describe_volumes", "VolumeIds", "Volumes"),
        delete=by_id("ec2", "delete_volume", "VolumeId"),
    ),
    "aws:autoscaling/group:Group": Kind(
        inputs=names(
            f"{GROUP_SIZES} name vpcZoneIdentifiers launchTemplate targetGroupArns enabledMetrics metricsGranularity"
            " waitForElbCapacity waitForCapacityTimeout instanceRefresh suspendedProcesses tags"
            " ignoreFailedScalingActivities"
        ),
        default_tags=False,
        named="name",
        replaces=names("name enabledMetrics metricsGranularity suspendedProcesses tags"),
        create=make_group,
        update=change_group,
        find=find_group,
        delete=remove_group,
    ),
    "aws:autoscaling/lifecycleHook:LifecycleHook": Kind(
        inputs=names(f"{HOOK} name"),
        named="name",
        replaces=names("name autoscalingGroupName lifecycleTransition"),
        create=make_hook,
        update=again(make_hook),
        find=lambda aws, resource_id, state: aws(
            "autoscaling",
            "describe_lifecycle_hooks",
            AutoScalingGroupName=state["autoscalingGroupName"],
            LifecycleHookNames=[resource_id],
        )["LifecycleHooks"],
        delete=lambda aws, resource_id, state: aws(
            "autoscaling",
            "delete_lifecycle_hook",
            AutoScalingGroupName=state["autoscalingGroupName"],
            LifecycleHookName=resource_id,
        ),
    ),
}
