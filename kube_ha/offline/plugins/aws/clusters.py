"""Mock EKS resources: clusters, node groups, add-ons and access entries."""

from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Properties, Request, by_id, names

AS_SPELT: Final = (
    "name version roleArn kubernetesNetworkConfig accessConfig bootstrapSelfManagedAddons controlPlaneScalingConfig"
    " upgradePolicy zonalShiftConfig deletionProtection"
)
"""Properties that have the same name in Pulumi and in the EKS API."""

CHANGEABLE: Final = ("controlPlaneScalingConfig", "upgradePolicy", "zonalShiftConfig", "deletionProtection")
"""Properties that each need a separate update request, because EKS rejects two kinds of change in one request."""

NODES: Final = (
    "clusterName nodegroupName scalingConfig instanceTypes amiType capacityType updateConfig nodeRepairConfig"
    " launchTemplate version labels taints"
)
CHANGED_ALONE: Final = ("scalingConfig", "updateConfig", "nodeRepairConfig")
"""Properties that are sent only when they change, as in the official provider.

This keeps a size that an autoscaler set when other properties are updated.
"""
ADD_ON: Final = "clusterName addonName addonVersion configurationValues podIdentityAssociations"

SERVICE: Final = "eks"


def given(inputs: Properties, text: str) -> dict[str, Any]:
    """Return the inputs named in a space-separated list, without converting their names. Skip unset inputs."""
    return {name: inputs[name] for name in text.split() if name in inputs}


def network_of(aws: Aws, inputs: Properties) -> dict[str, Any]:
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


def logging_of(inputs: Properties) -> dict[str, Any] | None:
    log_types = inputs.get("enabledClusterLogTypes")
    return {"clusterLogging": [{"types": log_types, "enabled": True}]} if log_types else None


def make_cluster(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    encryption = inputs.get("encryptionConfig")
    if encryption:
        aws("kms", "describe_key", KeyId=encryption["provider"]["keyArn"])
    aws("iam", "get_role", RoleName=inputs["roleArn"].rsplit("/", 1)[-1])
    created = aws(
        SERVICE,
        "create_cluster",
        **given(inputs, AS_SPELT),
        resourcesVpcConfig=network_of(aws, inputs),
        logging=logging_of(inputs),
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
    return Made(inputs["name"], {**outputs, "version": inputs.get("version", created["version"])})


def change_cluster(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    for name in CHANGEABLE:
        if inputs.get(name) != before.get(name):
            aws.check(SERVICE, "update_cluster_config", name=identity, **{name: inputs.get(name)})
    if inputs["vpcConfig"] != before["vpcConfig"]:
        aws(SERVICE, "update_cluster_config", name=identity, resourcesVpcConfig=network_of(aws, inputs))
    if inputs.get("enabledClusterLogTypes") != before.get("enabledClusterLogTypes"):
        aws(SERVICE, "update_cluster_config", name=identity, logging=logging_of(inputs))
    if "version" in inputs and inputs["version"] != before["version"]:
        aws.check(SERVICE, "update_cluster_version", name=identity, version=inputs["version"])
    return {"version": inputs.get("version", before["version"])}


def make_nodes(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    template = inputs.get("launchTemplate", {})
    if template:
        aws("ec2", "describe_launch_template_versions", LaunchTemplateId=template["id"], Versions=[template["version"]])
    aws("ec2", "describe_subnets", SubnetIds=inputs["subnetIds"])
    created = aws(
        SERVICE,
        "create_nodegroup",
        **given(inputs, NODES),
        nodeRole=inputs["nodeRoleArn"],
        subnets=inputs["subnetIds"],
        tags=dict(request.tags),
    )["nodegroup"]
    outputs = {"arn": created["nodegroupArn"], "status": created["status"], "resources": [created["resources"]]}
    return Made(f"{inputs['clusterName']}:{inputs['nodegroupName']}", outputs)


def change_nodes(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    group_key = {"clusterName": inputs["clusterName"], "nodegroupName": inputs["nodegroupName"]}
    changed = " ".join(name for name in CHANGED_ALONE if inputs.get(name) != before.get(name))
    labels, old_labels = inputs.get("labels", {}), before.get("labels", {})
    taints, old_taints = inputs.get("taints", []), before.get("taints", [])
    aws(
        SERVICE,
        "update_nodegroup_config",
        **group_key,
        **given(inputs, changed),
        labels={"addOrUpdateLabels": labels, "removeLabels": sorted(old_labels.keys() - labels.keys())},
        taints={
            "addOrUpdateTaints": [taint for taint in taints if taint not in old_taints],
            "removeTaints": [taint for taint in old_taints if taint not in taints],
        },
    )
    version_changes = " ".join(name for name in ("launchTemplate", "version") if inputs.get(name) != before.get(name))
    if version_changes:
        aws.check(SERVICE, "update_nodegroup_version", **group_key, **given(inputs, version_changes))
    return {}


def check_add_on(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws(SERVICE, "describe_cluster", name=inputs["clusterName"])
    aws.check(
        SERVICE,
        "create_addon",
        **given(inputs, ADD_ON),
        resolveConflicts=inputs.get("resolveConflictsOnCreate"),
        tags=dict(request.tags),
    )
    return Made(f"{inputs['clusterName']}:{inputs['addonName']}")


def check_add_on_change(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    aws.check(SERVICE, "update_addon", **given(inputs, ADD_ON), resolveConflicts=inputs.get("resolveConflictsOnUpdate"))
    return {}


def check_entry(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws(SERVICE, "describe_cluster", name=inputs["clusterName"])
    entry = given(inputs, "clusterName principalArn type kubernetesGroups")
    aws.check(SERVICE, "create_access_entry", **entry, tags=dict(request.tags))
    return Made(f"{inputs['clusterName']}:{inputs['principalArn']}")


def check_association(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws.check(SERVICE, "associate_access_policy", **given(inputs, "clusterName principalArn policyArn accessScope"))
    return Made(f"{inputs['clusterName']}#{inputs['principalArn']}#{inputs['policyArn']}")


def nodes_named(identity: str) -> dict[str, str]:
    cluster, group = identity.split(":")
    return {"clusterName": cluster, "nodegroupName": group}


KINDS: Final = {
    "aws:eks/cluster:Cluster": Kind(
        inputs=names(f"{AS_SPELT} vpcConfig enabledClusterLogTypes encryptionConfig tags"),
        named="name",
        replaces=names(
            "name roleArn kubernetesNetworkConfig accessConfig bootstrapSelfManagedAddons encryptionConfig tags"
        ),
        create=make_cluster,
        update=change_cluster,
        find=by_id(SERVICE, "describe_cluster", "name"),
        delete=by_id(SERVICE, "delete_cluster", "name"),
    ),
    "aws:eks/nodeGroup:NodeGroup": Kind(
        inputs=names("nodeGroupName clusterName nodeRoleArn subnetIds scalingConfig instanceTypes amiType capacityType")
        | names("updateConfig nodeRepairConfig launchTemplate version labels taints tags"),
        named="nodeGroupName",
        replaces=names("nodeGroupName clusterName nodeRoleArn subnetIds instanceTypes amiType capacityType tags"),
        create=lambda aws, request: make_nodes(aws, spelt(request)),
        update=lambda aws, resource_id, before, request: change_nodes(aws, resource_id, before, spelt(request)),
        find=lambda aws, resource_id, state: aws(SERVICE, "describe_nodegroup", **nodes_named(resource_id)),
        delete=lambda aws, resource_id, state: aws(SERVICE, "delete_nodegroup", **nodes_named(resource_id)),
    ),
    "aws:eks/addon:Addon": Kind(
        inputs=names(f"{ADD_ON} resolveConflictsOnCreate resolveConflictsOnUpdate tags"),
        replaces=names("clusterName addonName tags"),
        create=check_add_on,
        update=check_add_on_change,
        emulated=False,
    ),
    "aws:eks/accessEntry:AccessEntry": Kind(
        inputs=names("clusterName principalArn type kubernetesGroups tags"), create=check_entry, emulated=False
    ),
    "aws:eks/accessPolicyAssociation:AccessPolicyAssociation": Kind(
        inputs=names("clusterName principalArn policyArn accessScope"), create=check_association, emulated=False
    ),
}


def spelt(request: Request) -> Request:
    inputs = dict(request.inputs)
    inputs["nodegroupName"] = inputs.pop("nodeGroupName")
    return Request(inputs=inputs, tags=request.tags)
