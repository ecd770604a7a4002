"""Mock EKS resources: clusters, node groups, add-ons and access entries."""

from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Created, Kind, Properties, Request, by_id, name_set
from tests.emulation.providers.failures import PartlyCreatedError

CLUSTER_PROPERTIES: Final = (
    "name version roleArn kubernetesNetworkConfig accessConfig bootstrapSelfManagedAddons controlPlaneScalingConfig"
    " upgradePolicy zonalShiftConfig deletionProtection"
)
"""Properties that have the same name in Pulumi and in the EKS API."""

UPDATABLE_PROPERTIES: Final = ("controlPlaneScalingConfig", "upgradePolicy", "zonalShiftConfig", "deletionProtection")
"""Properties that each need a separate update request, because EKS rejects two kinds of change in one request."""

NODE_GROUP_PROPERTIES: Final = (
    "clusterName nodegroupName scalingConfig instanceTypes amiType capacityType updateConfig nodeRepairConfig"
    " launchTemplate version labels taints"
)
SENT_IF_CHANGED: Final = ("scalingConfig", "updateConfig", "nodeRepairConfig")
"""Properties that are sent only when they change, as in the official provider.

This keeps a size that an autoscaler set when other properties are updated.
"""
ADD_ON: Final = "clusterName addonName addonVersion configurationValues podIdentityAssociations"

SERVICE: Final = "eks"
DEFAULT_VERSION: Final = "1.36"


def select_inputs(inputs: Properties, input_names: str) -> dict[str, Any]:
    return {name: inputs[name] for name in input_names.split() if name in inputs}


def validated_vpc_config(aws: Aws, inputs: Properties) -> dict[str, Any]:
    """Return a cluster's VPC configuration after the checks that EKS performs but the emulator does not."""
    config: dict[str, Any] = inputs["vpcConfig"]
    subnets = aws("ec2", "describe_subnets", SubnetIds=config["subnetIds"])["Subnets"]
    zones = {subnet["AvailabilityZone"] for subnet in subnets}
    if len(zones) < 2:
        raise ValueError(
            f"vpcConfig.subnetIds: the subnets are in {len(zones)} zone ({', '.join(zones)}); EKS requires at"
            " least two zones"
        )
    aws("ec2", "describe_security_groups", GroupIds=config.get("securityGroupIds", []))
    if not config.get("endpointPrivateAccess") and config.get("endpointPublicAccess") is False:
        raise ValueError("vpcConfig: the private and public endpoints are both disabled; enable at least one")
    if config.get("publicAccessCidrs") and not config.get("endpointPublicAccess"):
        raise ValueError("vpcConfig.publicAccessCidrs: cannot be set while the public endpoint is disabled")
    return config


def logging_config(inputs: Properties) -> dict[str, Any] | None:
    log_types = inputs.get("enabledClusterLogTypes")
    return {"clusterLogging": [{"types": log_types, "enabled": True}]} if log_types else None


def create_cluster(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    encryption = inputs.get("encryptionConfig")
    if encryption:
        aws("kms", "describe_key", KeyId=encryption["provider"]["keyArn"])
    aws("iam", "get_role", RoleName=inputs["roleArn"].rsplit("/", 1)[-1])
    created = aws(
        SERVICE,
        "create_cluster",
        **select_inputs({"version": DEFAULT_VERSION, **inputs}, CLUSTER_PROPERTIES),
        resourcesVpcConfig=validated_vpc_config(aws, inputs),
        logging=logging_config(inputs),
        encryptionConfig=[encryption] if encryption else None,
        tags=dict(request.tags),
    )["cluster"]
    outputs = {
        "arn": created["arn"],
        "endpoint": created["endpoint"],
        "certificateAuthority": created["certificateAuthority"],
        "identities": [{"oidcs": [created["identity"]["oidc"]]}],
        "status": created["status"],
    }
    return Created(inputs["name"], {**outputs, "version": inputs.get("version", created["version"])})


def update_cluster(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    for name in UPDATABLE_PROPERTIES:
        if inputs.get(name) != before.get(name):
            aws.check(SERVICE, "update_cluster_config", name=resource_id, **{name: inputs.get(name)})
    if inputs["vpcConfig"] != before["vpcConfig"]:
        aws(SERVICE, "update_cluster_config", name=resource_id, resourcesVpcConfig=validated_vpc_config(aws, inputs))
    if inputs.get("enabledClusterLogTypes") != before.get("enabledClusterLogTypes"):
        aws(SERVICE, "update_cluster_config", name=resource_id, logging=logging_config(inputs))
    if "version" in inputs and inputs["version"] != before["version"]:
        aws.check(SERVICE, "update_cluster_version", name=resource_id, version=inputs["version"])
    return {"version": inputs.get("version", before["version"])}


def create_node_group(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    template = inputs.get("launchTemplate", {})
    if template:
        aws("ec2", "describe_launch_template_versions", LaunchTemplateId=template["id"], Versions=[template["version"]])
    aws("ec2", "describe_subnets", SubnetIds=inputs["subnetIds"])
    created = aws(
        SERVICE,
        "create_nodegroup",
        **select_inputs(inputs, NODE_GROUP_PROPERTIES),
        nodeRole=inputs["nodeRoleArn"],
        subnets=inputs["subnetIds"],
        tags=dict(request.tags),
    )["nodegroup"]
    resource_id = f"{inputs['clusterName']}:{inputs['nodegroupName']}"
    if created["status"] == "CREATE_FAILED":
        raise PartlyCreatedError(resource_id, f"waiting for EKS Node Group ({resource_id}) create: CREATE_FAILED")
    outputs = {"arn": created["nodegroupArn"], "status": created["status"], "resources": [created["resources"]]}
    return Created(resource_id, outputs)


def update_node_group(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    group_key = {"clusterName": inputs["clusterName"], "nodegroupName": inputs["nodegroupName"]}
    changed = " ".join(name for name in SENT_IF_CHANGED if inputs.get(name) != before.get(name))
    labels, old_labels = inputs.get("labels", {}), before.get("labels", {})
    taints, old_taints = inputs.get("taints", []), before.get("taints", [])
    aws(
        SERVICE,
        "update_nodegroup_config",
        **group_key,
        **select_inputs(inputs, changed),
        labels={"addOrUpdateLabels": labels, "removeLabels": sorted(old_labels.keys() - labels.keys())},
        taints={
            "addOrUpdateTaints": [taint for taint in taints if taint not in old_taints],
            "removeTaints": [taint for taint in old_taints if taint not in taints],
        },
    )
    version_changes = " ".join(name for name in ("launchTemplate", "version") if inputs.get(name) != before.get(name))
    if version_changes:
        aws.check(SERVICE, "update_nodegroup_version", **group_key, **select_inputs(inputs, version_changes))
    return {}


def read_node_group(found: Properties) -> Properties:
    group = found["nodegroup"]
    return {"arn": group["nodegroupArn"], "scalingConfig": group["scalingConfig"], "status": group["status"]}


def check_add_on(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws(SERVICE, "describe_cluster", name=inputs["clusterName"])
    aws.check(
        SERVICE,
        "create_addon",
        **select_inputs(inputs, ADD_ON),
        resolveConflicts=inputs.get("resolveConflictsOnCreate"),
        tags=dict(request.tags),
    )
    arn = f"arn:aws:eks:{aws.region}:{aws.account}:addon/{inputs['clusterName']}/{inputs['addonName']}/1"
    return Created(f"{inputs['clusterName']}:{inputs['addonName']}", {"arn": arn})


def check_add_on_change(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    aws.check(
        SERVICE,
        "update_addon",
        **select_inputs(inputs, ADD_ON),
        resolveConflicts=inputs.get("resolveConflictsOnUpdate"),
    )
    return {}


def check_entry(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws(SERVICE, "describe_cluster", name=inputs["clusterName"])
    entry = select_inputs(inputs, "clusterName principalArn type kubernetesGroups")
    aws.check(SERVICE, "create_access_entry", **entry, tags=dict(request.tags))
    return Created(f"{inputs['clusterName']}:{inputs['principalArn']}")


def check_association(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws.check(
        SERVICE, "associate_access_policy", **select_inputs(inputs, "clusterName principalArn policyArn accessScope")
    )
    return Created(f"{inputs['clusterName']}#{inputs['principalArn']}#{inputs['policyArn']}")


def parse_node_group_id(resource_id: str) -> dict[str, str]:
    cluster, group = resource_id.split(":")
    return {"clusterName": cluster, "nodegroupName": group}


KINDS: Final = {
    "aws:eks/cluster:Cluster": Kind(
        inputs=name_set(f"{CLUSTER_PROPERTIES} vpcConfig enabledClusterLogTypes encryptionConfig tags"),
        name_property="name",
        replaces=name_set(
            "name roleArn kubernetesNetworkConfig accessConfig bootstrapSelfManagedAddons encryptionConfig"
        ),
        create=create_cluster,
        update=update_cluster,
        find=by_id(SERVICE, "describe_cluster", "name"),
        delete=by_id(SERVICE, "delete_cluster", "name"),
    ),
    "aws:eks/nodeGroup:NodeGroup": Kind(
        inputs=name_set(
            "nodeGroupName clusterName nodeRoleArn subnetIds scalingConfig instanceTypes amiType capacityType"
        )
        | name_set("updateConfig nodeRepairConfig launchTemplate version labels taints tags"),
        name_property="nodeGroupName",
        replaces=name_set("nodeGroupName clusterName nodeRoleArn subnetIds instanceTypes amiType capacityType"),
        create=lambda aws, request: create_node_group(aws, with_api_names(request)),
        update=lambda aws, resource_id, before, request: update_node_group(
            aws, resource_id, before, with_api_names(request)
        ),
        find=lambda aws, resource_id, state: aws(SERVICE, "describe_nodegroup", **parse_node_group_id(resource_id)),
        read=read_node_group,
        delete=lambda aws, resource_id, state: aws(SERVICE, "delete_nodegroup", **parse_node_group_id(resource_id)),
    ),
    "aws:eks/addon:Addon": Kind(
        inputs=name_set(f"{ADD_ON} resolveConflictsOnCreate resolveConflictsOnUpdate tags"),
        replaces=name_set("clusterName addonName"),
        create=check_add_on,
        update=check_add_on_change,
        emulated=False,
    ),
    "aws:eks/accessEntry:AccessEntry": Kind(
        inputs=name_set("clusterName principalArn type kubernetesGroups tags"), create=check_entry, emulated=False
    ),
    "aws:eks/accessPolicyAssociation:AccessPolicyAssociation": Kind(
        inputs=name_set("clusterName principalArn policyArn accessScope"), create=check_association, emulated=False
    ),
}


def with_api_names(request: Request) -> Request:
    inputs = dict(request.inputs)
    inputs["nodegroupName"] = inputs.pop("nodeGroupName")
    return Request(inputs=inputs, tags=request.tags)
