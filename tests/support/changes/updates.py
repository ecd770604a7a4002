"""Run the program of a cloud stack with mocks, on top of the state that an earlier run left."""

import os
from dataclasses import dataclass, replace
from hashlib import sha256
from typing import Any
from unittest import mock

import pulumi

from kube_ha import program
from kube_ha.components import base
from kube_ha.settings.state import saved_settings
from kube_ha.testing.aws import instance_type
from kube_ha.toolchain.debian import debian_lock
from kube_ha.toolchain.downloads import pins
from kube_ha.toolchain.machines import cloud_artifacts
from kube_ha.toolchain.tools import versions
from tests.support.aws.existing_network import AwsWithExistingVpc
from tests.support.aws.published.recorded_resources import RecordingAws
from tests.support.aws.stacks import ACCOUNT, ARTIFACTS, LIBRARIES
from tests.support.azure.stacks import Azure
from tests.support.gcp.stacks import PROJECT, Gcp, with_name
from tests.support.program.recorder import Registration, build
from tests.support.program.stacks import ROOT, as_engine_config, config_of

CALLER = f"arn:aws:sts::{ACCOUNT}:assumed-role/deploy/session"
DEFAULT_VERSION = "1.36"
AZURE_NETWORK = "/subscriptions/00000000-0000-4000-8000-000000000002/resourceGroups/hub/providers/Microsoft.Network"
GCP_NETWORK = f"projects/{PROJECT}/global/networks/shared"


class ExistingAws(RecordingAws):
    """AWS with an existing VPC, in which any subnet ID that ends with a zone's letter exists."""

    def __post_init__(self):
        super().__post_init__()
        self.answers |= AwsWithExistingVpc().answers | {
            "aws:ssm/getParameter:getParameter": {"value": "ami-0123456789abcdef0"},
            "aws:index/getCallerIdentity:getCallerIdentity": {"accountId": ACCOUNT, "arn": CALLER},
            "aws:ec2/getInstanceType:getInstanceType": lambda asked: instance_type(asked, {}, []),
            "aws:ec2/getSubnet:getSubnet": lambda asked: {
                "id": asked["id"],
                "vpcId": "vpc-1",
                "availabilityZone": f"eu-west-1{asked['id'][-1]}",
                "cidrBlock": f"172.20.{sum(asked['id'].encode()) % 16}.0/24",
                "availableIpAddressCount": 200,
            },
            "aws:ec2/getRouteTable:getRouteTable": lambda asked: {
                "routeTableId": f"rtb-{asked['subnetId'][-1]}",
                "arn": f"arn:aws:ec2:eu-west-1:{ACCOUNT}:route-table/rtb-{asked['subnetId'][-1]}",
            },
        }

    def new_resource(self, args):
        if args.typ.endswith(":TopicSubscription"):  # The emulated provider does not have this type.
            return args.name, args.inputs
        identity, outputs = super().new_resource(args)
        return identity, {"version": DEFAULT_VERSION, **outputs} if args.typ.endswith("cluster:Cluster") else outputs


class ExistingAzure(Azure):
    def call(self, args):
        if not args.token.endswith(":getVirtualNetwork"):
            return super().call(args)
        delegation = {"delegations": [{"serviceName": "Microsoft.ContainerService/managedClusters"}]}
        storage = {"serviceEndpoints": [{"service": "Microsoft.Storage"}]}
        subnets = {"nodes": storage, "other": storage, "api": delegation}
        return {
            "id": f"{AZURE_NETWORK}/virtualNetworks/hub",
            "name": "hub",
            "location": "westeurope",
            "addressSpace": {"addressPrefixes": ["10.1.0.0/16"]},
            "subnets": [{"name": name, "addressPrefix": "10.1.0.0/24", **more} for name, more in subnets.items()],
        }


class ExistingGcp(Gcp):
    def call(self, args):
        if not args.token.endswith(":getSubnetwork"):
            return super().call(args)
        ranges = {"pods": "10.4.0.0/14", "services": "10.8.0.0/20", "other": "10.12.0.0/14"}
        return {
            "name": args.args["name"],
            "network": GCP_NETWORK,
            "ipCidrRange": "10.1.0.0/20",
            "privateIpGoogleAccess": True,
            "secondaryIpRanges": [{"rangeName": name, "ipCidrRange": cidr} for name, cidr in ranges.items()],
        }


@dataclass(frozen=True)
class Update:
    """The result of one run of the program."""

    registrations: list[Registration]
    state: dict[str, Any]
    inputs: dict[tuple[str, str], dict[str, Any]]
    """Inputs of each cloud resource as its provider gets them, by type and name."""
    warnings: list[str]

    def of(self, kind):
        """Return the inputs of the resources whose type ends with `kind`, by name."""
        return {name: inputs for (type_, name), inputs in self.inputs.items() if type_.endswith(f":{kind}")}

    def outputs(self, kind, name):
        """Return a resource's outputs in the state. A test may edit them."""
        return next(
            item["outputs"]
            for urn, item in self.state.items()
            if urn.endswith(f":{kind}::{name}") and "$kube-ha" in urn and not item["type"].startswith("kube-ha")
        )

    def registration(self, kind, name):
        return next(
            item
            for item in self.registrations
            if item.custom and (item.name, item.type.rpartition(":")[2]) == (name, kind)
        )


def artifacts_of_release(*_, **__):
    """Return fake files that differ between versions of the programs and of Debian, as the real files do."""
    programs = [versions.tool(name).version for name in ("etcd", "containerd", "runc")]
    checksum = sha256(f"{programs} {debian_lock.date_with(pins.selected().debian_snapshot)}".encode()).hexdigest()
    return (*(replace(file, sha256=checksum) if file.name == "etcd" else file for file in ARTIFACTS), LIBRARIES)


def config_with(stack, changes):
    """Return the stack's configuration with these changes. None removes a setting."""
    config = {**config_of(stack), **{f"kube-ha:{name}": value for name, value in changes.items()}}
    return as_engine_config({name: value for name, value in config.items() if value is not None})


def update(stack, changes=None, after=None, answers=None):
    """Run the program with these changes to the stack's settings. May raise `pulumi.RunError`.

    Args:
        after: The earlier update, or None for a new stack.
        answers: Results of lookups, by the last part of their token. An exception makes the lookup fail.
    """
    config, state = config_with(stack, changes or {}), after.state if after else {}
    mocks = {"aws": lambda: ExistingAws(config["kube-ha:region"]), "azure": ExistingAzure, "gcp": ExistingGcp}
    cloud = mocks[config_of(stack)["kube-ha:cloud"]]()
    # Unless a test says otherwise, the state tells the cluster's version, and there are no foreign access entries.
    missing = dict.fromkeys(("getCluster", "getManagedCluster", "getAccessEntry"), LookupError("not found"))
    call = cloud.call

    def answer(args):
        result = {**missing, **(answers or {})}.get(args.token.rpartition(":")[2])
        if isinstance(result, Exception):
            return {}, [("", str(result))]
        return call(args) if result is None else result(args.args) if callable(result) else result

    def main():
        plane = program.control_plane(stack, config, ROOT / "stacks" / f"Pulumi.{stack}.yaml")
        return [getattr(plane, name) for name in base.OUTPUTS]

    warnings = []
    environment = {name: value for name, value in os.environ.items() if not name.endswith("_ZONE")}
    with (
        mock.patch.object(cloud, "call", answer),
        mock.patch.dict(os.environ, {**environment, "GOOGLE_PROJECT": PROJECT}, clear=True),
        mock.patch.object(cloud_artifacts, "provide", artifacts_of_release),
        mock.patch.object(saved_settings, "read_state", return_value=state),
        mock.patch.object(pulumi, "warn", lambda message, *_: warnings.append(message)),
    ):
        registrations = build(main, stack, mocks=cloud)
    return Update(registrations, state_of(registrations), provider_inputs(cloud), warnings)


def state_of(registrations):
    """Return the resources by URN, as the engine does. The mocks' own URNs name only the direct parent's type."""
    paths, state = {}, {}
    for item in registrations:
        parent_type, _, parent_name = item.parent.split("::", 2)[-1].partition("::")
        parent = paths.get((parent_type.rpartition("$")[2], parent_name))
        paths[item.type, item.name] = path = f"{parent}${item.type}" if parent else item.type
        state[f"urn:pulumi:stack::kube-ha::{path}::{item.name}"] = {"type": item.type, "outputs": item.inputs}
    return state


def provider_inputs(cloud):
    if isinstance(cloud, Gcp):
        asked = (item for item in cloud.asked if item[0].startswith("gcp:"))
        return {(kind, name): with_name(kind, name, inputs) for kind, name, inputs in asked}
    if isinstance(cloud, Azure):
        return {(f"azure-native:{item.type}", item.name): item.inputs for item in cloud.asked}
    return {
        (item.token, item.name): {**item.inputs, **({"tags": item.tags} if item.tags else {})} for item in cloud.asked
    }
