"""Create a cluster of any platform in a user's program, and run updates of that program under the public mocks."""

from unittest import mock

from google.protobuf.json_format import MessageToDict

from kube_ha.components import aws, azure, gcp, hosts, local
from kube_ha.testing import Mocks, run
from kube_ha.testing.monitor import Monitor
from tests.support.program.recorder import without_unused_sdk_work

PLATFORMS = {
    "aws": (aws.SelfManagedControlPlane, {"region": "eu-west-1"}),
    "eks": (aws.EksControlPlane, {"region": "eu-west-1"}),
    "aks": (azure.AksControlPlane, {"region": "westeurope"}),
    "gke": (gcp.GkeControlPlane, {"region": "europe-west1"}),
    "local": (local.LocalControlPlane, {}),
    "hosts": (hosts.HostsControlPlane, {"hosts": [{"name": "a", "address": "192.0.2.1"}]}),
}


def cluster(platform, name="shop", **args):
    component, defaults = PLATFORMS[platform]
    return component(name, **{"scenario": "development", **defaults, **args})


def mocks_after(state):
    aks = next((item["outputs"] for item in state.values() if item["type"].endswith(":ManagedCluster")), {})
    return Mocks(
        {
            "pulumi:pulumi:readStackResourceOutputs": {"outputs": state},
            "azure-native:containerservice:getManagedCluster": aks,
        }
    )


def update(program, state=None):
    """Return the state after an update, as a program reads it."""
    outputs = {}

    def record(self, request):
        outputs[request.urn] = MessageToDict(request.outputs)

    with without_unused_sdk_work(), mock.patch.object(Monitor, "RegisterResourceOutputs", record):
        monitor = run(program, mocks=mocks_after(state or {}))._monitor
    return {
        urn: {"type": monitor.requests[urn].type, "outputs": outputs.get(urn, resource.state)}
        for urn, resource in monitor.resources.items()
    }
