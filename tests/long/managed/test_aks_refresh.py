"""Every AKS stack and the example pass the strict policy pack, and a refresh causes no change."""

import json

import pytest

from kube_ha.components.azure.managed.running import POOL
from tests.emulation.providers.azure_native.records import CLUSTER
from tests.emulation.runs.scene import WORKERS
from tests.support.azure.stacks import NAMES
from tests.support.azure.strict_run import UNDECIDED, StrictRun, changes
from tests.support.program.examples import UserProgram

pytestmark = pytest.mark.timeout(1200)

SYSTEM_POOL_TRANSFORM = """
def limit_surge(args):
    if args.type_.endswith(":ManagedCluster"):
        args.props["agentPoolProfiles"][0]["upgradeSettings"]["maxSurge"] = "2"
        return pulumi.ResourceTransformResult(args.props, args.opts)

cluster = AksControlPlane("""


@pytest.mark.parametrize("stack", NAMES)
def test_a_refresh_changes_nothing_and_hides_no_change(stack, tmp_path):
    run = StrictRun(tmp_path, stack)
    run.project.configure({"workers": WORKERS})
    assert ("create", CLUSTER) in run.preview()
    run.up()
    created = run.cluster_in_state()

    run.refresh()
    assert run.preview() == set()
    assert changes(run.up()) == []
    refreshed = run.cluster_in_state()
    assert "agentPoolProfiles" in refreshed["ignoreChanges"]
    for option in ("protect", "parent", "provider"):
        assert refreshed[option] == created[option]
    assert set(refreshed["dependencies"]) == set(created["dependencies"])

    # The state's inputs now list the workers' pool. AKS rejects an update that still names it after its deletion.
    run.project.configure({"workers": []})
    run.up()
    run.project.configure({"tags": {"team": "platform"}})
    assert {operation for operation, kind in run.preview() if kind.startswith("azure-native:")} == {"update"}
    run.up()

    nodes = run.system_nodes()
    run.scale_system_pool_by_hand(nodes + 1)
    run.up("--refresh")
    assert run.system_nodes() == nodes


def test_autoscaling_and_an_automatic_upgrade_are_not_undone(tmp_path):
    run = StrictRun(tmp_path, "dev-aks")
    run.project.configure({"workers": WORKERS})
    run.up()
    ledger, upgraded = run.cloud.ledger, {"orchestratorVersion": "1.37.2"}
    (cluster,), (pool,) = ledger.entries(CLUSTER), ledger.entries(POOL)
    cluster.state["agentPoolProfiles"][0] |= upgraded
    versions = dict.fromkeys(("kubernetesVersion", "currentKubernetesVersion"), "1.37.2")
    ledger.change(cluster.identity, CLUSTER, cluster.state | versions)
    ledger.change(pool.identity, POOL, pool.state | upgraded | {"count": 3})

    assert {operation for operation, _, _ in changes(run.up("--refresh"))} <= {"update"}
    requested = {resource["type"]: resource.get("inputs") for resource in run.engine.resources()}
    assert not requested[POOL].keys() & {"count", "orchestratorVersion"}
    version = requested[CLUSTER].get("kubernetesVersion")
    assert version in (None, "1.37")
    # AKS rejects a request in which only some pools have a version.
    assert len({profile.get("orchestratorVersion") for profile in requested[CLUSTER]["agentPoolProfiles"]}) == 1
    assert run.preview() == set()


def test_the_example_survives_a_refresh_a_tag_and_a_transform(tmp_path):
    program = UserProgram(tmp_path, "aks")
    source = (program.folder / "__main__.py").read_text()
    assert UNDECIDED not in program.pulumi("preview", *program.policies)
    assert UNDECIDED not in program.up(*program.policies)
    program.pulumi("refresh", "--yes", "--skip-preview")
    assert program.preview(*program.policies) == []

    program.write(source.replace('scenario="production",', 'scenario="production", tags={"team": "platform"},'))
    planned = [step for step in program.preview(*program.policies) if "azure-native:" in step["urn"]]
    assert {step["op"] for step in planned} == {"update"}

    transformed = source.replace("cluster = AksControlPlane(", SYSTEM_POOL_TRANSFORM)
    program.write(transformed.replace("providers=[production]", "providers=[production], transforms=[limit_surge]"))
    (step,) = program.preview()
    assert '"maxSurge": "2"' in json.dumps(step["newState"]["inputs"]["agentPoolProfiles"])
