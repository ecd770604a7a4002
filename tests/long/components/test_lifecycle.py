"""The lifecycle of the Python examples, from the first preview to destroy, with plain `pulumi` commands."""

import json
import re
from functools import partial

import pytest

from kube_ha.cli.acceptance.lifecycle import UNCHECKED
from kube_ha.toolchain import cache
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE, Aws
from tests.support.program.examples import UserProgram


def create(program, package):
    """Create the stack, check that a refresh and a preview show no changes, and return the cloud resources."""
    outputs = [program.pulumi("preview", *program.policies), program.up(*program.policies)]
    if package == "azure-native":
        # Azure lists a pool that was added as its own resource in the cluster too. The first refresh records that.
        refreshed = program.pulumi("refresh", "--yes", "--skip-preview")
        assert re.findall(r":(\w+) \S+ updated .*\[diff: (.*)\]", refreshed) == [
            ("ManagedCluster", "~agentPoolProfiles")
        ]
    program.pulumi("refresh", "--yes", "--skip-preview", "--expect-no-changes")
    outputs.append(program.pulumi("preview", "--expect-no-changes", *program.policies))
    assert not any(UNCHECKED in output for output in outputs)
    # A second workstation has its cache at another path. An empty cache needs downloads: see the long group `team`.
    (program.top / "cache").symlink_to(cache.root().parent)
    assert program.preview(env={"XDG_CACHE_HOME": str(program.top / "cache")}) == []
    return [resource for resource in program.resources() if resource["type"].startswith(f"{package}:")]


def cluster_parts(program):
    return {resource["urn"] for resource in program.resources() if "::kube-ha:" in resource["urn"]}


def destroy(program):
    assert "protected" in program.pulumi("destroy", "--yes", ok=False)
    parts = cluster_parts(program)
    program.pulumi("destroy", "--yes", "--skip-preview", "--exclude-protected")
    assert parts
    assert parts - cluster_parts(program) == set()
    program.pulumi("config", "set", "deletionProtection", "false")
    program.up()
    program.pulumi("destroy", "--yes", "--skip-preview")
    assert program.resources() == []


def providers(resources):
    return {resource["provider"].split("::")[-2] for resource in resources}


def named(resources, type_, name):
    (match,) = (
        resource
        for resource in resources
        if resource["type"].endswith(f":{type_}") and resource["urn"].endswith(f"::{name}")
    )
    return match


def test_a_self_managed_cluster_in_the_programs_own_vpc(tmp_path, aws):
    program = UserProgram(tmp_path, "python", aws)
    # No machine boots.
    source = (program.folder / "__main__.py").read_text()
    program.write(source.replace("deletion_protection=", "wait_for_machines=False, deletion_protection="))
    resources = create(program, "aws")

    assert providers(resources) == {"production"}
    workers = named(resources, "SecurityGroup", "shop-workers")
    assert workers["inputs"]["vpcId"] == named(resources, "Vpc", "shop")["id"]
    assert workers["outputs"]["tagsAll"]["kube-ha:cluster"] == "shop"
    rule = named(resources, "SecurityGroupIngressRule", "database")
    assert rule["inputs"]["referencedSecurityGroupId"] == workers["id"]

    # The commands take the profile from the component's provider.
    credentials = tmp_path / "credentials"
    user = {"AWS_ENDPOINT_URL": aws[ENDPOINT_VARIABLE], "AWS_SHARED_CREDENTIALS_FILE": str(credentials)}
    assert "(production) could not be found" in program.kube_ha("snapshots", "prod", env=user, ok=False)
    credentials.write_text("[production]\naws_access_key_id=emulated\naws_secret_access_key=emulated\n")
    program.kube_ha("snapshots", "prod", env=user)
    assert program.kube_ha("kubeconfig", "prod") + "\n" == program.pulumi(
        "stack", "output", "kubeconfig", "--show-secrets"
    )
    assert "pulumi destroy" in program.kube_ha("down", "prod", ok=False)
    delete_lifecycle_hooks(aws[ENDPOINT_VARIABLE])
    destroy(program)


def delete_lifecycle_hooks(url):
    """Delete the lifecycle hooks. Machines that never booted cannot complete them, which takes 11 minutes."""
    autoscaling = partial(Aws(url, "eu-west-1"), "autoscaling")
    for group in autoscaling("describe_auto_scaling_groups")["AutoScalingGroups"]:
        group_argument = {"AutoScalingGroupName": group["AutoScalingGroupName"]}
        for hook in autoscaling("describe_lifecycle_hooks", **group_argument)["LifecycleHooks"]:
            autoscaling("delete_lifecycle_hook", LifecycleHookName=hook["LifecycleHookName"], **group_argument)


def test_two_eks_clusters_in_two_accounts(tmp_path, aws):
    program = UserProgram(tmp_path, "eks", aws)
    resources = create(program, "aws")

    accounts = {name: named(resources, "Cluster", name)["outputs"]["arn"].split(":")[4] for name in ("staging", "shop")}
    assert accounts == {"staging": "111111111111", "shop": "222222222222"}
    assert named(resources, "NodeGroup", "shop-nodes")["inputs"]["updateConfig"]["maxUnavailable"] == 2
    role = named(resources, "Role", "shop-nodes")["outputs"]["name"]
    assert named(resources, "RolePolicyAttachment", "shop-tracing")["inputs"]["role"] == role

    assert "has several clusters: shop, staging" in program.kube_ha("kubeconfig", "prod", ok=False)
    user = json.loads(program.kube_ha("kubeconfig", "prod", "CLUSTER=staging"))["users"][0]["user"]
    assert "arn:aws:iam::111111111111:role/deploy" in user["exec"]["args"]
    destroy(program)


@pytest.mark.parametrize(
    ("example", "package", "cluster", "account"),
    [
        ("aks", "azure-native", "ManagedCluster", "/subscriptions/11111111-1111-4111-8111-111111111111/"),
        ("gke", "gcp", "Cluster", "projects/shop-production/"),
    ],
)
def test_a_managed_cluster_in_the_programs_own_network(tmp_path, example, package, cluster, account):
    program = UserProgram(tmp_path, example)
    resources = create(program, package)

    assert providers(resources) == {"production"}
    cluster_resource = named(resources, cluster, "shop")
    assert cluster_resource["id"].startswith(account)
    subnet = named(resources, "Subnet" if example == "aks" else "Subnetwork", "nodes")
    assert subnet["id"] in json.dumps(cluster_resource["inputs"])
    destroy(program)
