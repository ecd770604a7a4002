"""Every local stack of the repository, built without an engine."""

from hashlib import sha256
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest

from kube_ha.components.local.self_managed import control_plane
from kube_ha.releases import ETCD, NEWEST_ETCD, RELEASES
from kube_ha.toolchain import debian_nginx, envoy
from kube_ha.toolchain.artifacts import Artifact
from tests.support.planes import built, register
from tests.support.program.recorder import Registration, inputs_of, of_type, plane
from tests.support.program.stacks import NAMES, machine_document, settings_of

LOCAL = [name for name in NAMES if name.startswith("local")]


def of(stack: str, kind: str) -> dict[str, Registration]:
    return of_type(built(stack), kind)


def with_agents(stack: str) -> dict[str, Registration]:
    """Groups of the control plane's machines."""
    return {name: group for name, group in of(stack, "MachineGroup").items() if group.inputs["role"] != "worker"}


def documents(stack: str) -> dict[str, dict[str, Any]]:
    """Group → the machine document in its user data."""
    return {name: machine_document(group.inputs["userData"]) for name, group in with_agents(stack).items()}


@pytest.mark.parametrize("stack", LOCAL)
def test_machines_are_those_of_the_topology(stack: str) -> None:
    topology = settings_of(stack).topology
    machines = {slot["machine"] for group in with_agents(stack).values() for slot in group.inputs["slots"]}
    balancers = {"balancer-1", "balancer-2"} if topology.load_balancer else set()
    masters, members = {m.name for m in topology.masters}, {m.name for m in topology.members}
    assert machines == masters | members | balancers


@pytest.mark.parametrize("stack", LOCAL)
def test_every_member_has_a_protected_volume_in_its_zone(stack: str) -> None:
    volumes = of(stack, "Volume")
    members = settings_of(stack).topology.members
    assert {name: volume.inputs["zone"] for name, volume in volumes.items()} == {m.name: m.zone for m in members}
    assert all(volume.protect for volume in volumes.values())


@pytest.mark.parametrize("stack", LOCAL)
def test_an_old_agent_can_be_removed_from_the_protected_bucket(stack: str) -> None:
    assert not any(found.protect for found in of(stack, "BucketObject").values())


@pytest.mark.parametrize("stack", LOCAL)
def test_no_machine_boots_before_what_it_fetches_is_there_nor_outlives_it(stack: str) -> None:
    objects = set(of(stack, "BucketObject"))
    assert objects
    for group in with_agents(stack).values():
        assert objects <= {urn.split("::")[-1] for urn in group.dependencies}


@pytest.mark.parametrize("stack", LOCAL)
def test_a_destroy_begins_with_something_protected_that_no_machine_needs(stack: str) -> None:
    waits = of(stack, "Readiness")
    assert [wait.protect for wait in waits.values()] == [True]
    dependents = [found for found in built(stack) if any("Readiness::" in urn for urn in found.dependencies)]
    # Only the saved settings come after the check, and they are protected too.
    assert [(found.type, found.protect) for found in dependents] == [("pulumi:index:Stash", True)]


@pytest.mark.parametrize("stack", LOCAL)
def test_no_address_is_given_twice(stack: str) -> None:
    slots = [slot for group in of(stack, "MachineGroup").values() for slot in group.inputs["slots"]]
    addresses = [slot["address"] for slot in slots]
    assert len(set(addresses)) == len(addresses)


@pytest.mark.parametrize("stack", LOCAL)
def test_user_data_carries_no_secret_and_fits_a_clouds_limit(stack: str) -> None:
    assert not any("PRIVATE" in group.inputs["userData"] for group in of(stack, "MachineGroup").values())
    for group in with_agents(stack).values():
        assert len(group.inputs["userData"].encode()) < 16 * 1024


@pytest.mark.parametrize("stack", LOCAL)
def test_a_child_has_its_component_as_parent(stack: str) -> None:
    for found in built(stack):
        if found.type.startswith(("local:", "tls:", "random:")):
            assert "kube-ha:" in found.parent, found.name


def test_a_master_of_critical_cannot_make_itself_a_member() -> None:
    readers = {s.inputs["name"]: s.inputs["readers"] for s in of("local-critical", "Secret").values()}
    assert readers["etcd-peer-ca"] == ["member"]
    assert readers["kubernetes-ca"] == ["master"]


def test_balancers_read_no_secret() -> None:
    for stack in LOCAL:
        assert not any("balancer" in secret.inputs["readers"] for secret in of(stack, "Secret").values())


def test_the_endpoint_is_the_virtual_address_or_the_only_master() -> None:
    assert documents("local")["local-master-1"]["kubernetes"]["endpoint"] == "10.77.0.10:6443"
    assert documents("local-development")["local-development-master-1"]["kubernetes"]["endpoint"] == "10.78.1.21:6443"


def test_a_load_balancer_that_a_team_has_is_in_every_certificate_and_configuration() -> None:
    found = register("local", settings_of("local", loadBalancer={"endpoint": "api.example.com:443"}))
    groups = {one.name: one.inputs["userData"] for one in found if one.type == "local:index:MachineGroup"}
    assert not any("balancer" in name for name in groups)
    for number in (1, 2, 3):
        machine = machine_document(groups[f"local-master-{number}"])
        assert machine["kubernetes"]["endpoint"] == "api.example.com:443"
        assert machine["kubernetes"]["certificate_names"] == ["api.example.com"]
    assert "api.example.com:443" in groups["worker-general"]
    assert plane(found).inputs["loadBalancer"] == {"endpoint": "api.example.com:443"}


@pytest.mark.parametrize(("kind", "source", "memory"), [("nginx", debian_nginx, 256), ("envoy", envoy, 384)])
def test_balancers_fetch_their_proxy_and_no_other_machine_changes(
    tmp_path: Path, kind: str, source: object, memory: int
) -> None:
    program = Artifact(
        name=kind, version="1", source=tmp_path / kind, sha256="0" * 64, path=f"/opt/{kind}", executable=True,
        roles=("balancer",),
    )  # fmt: skip
    program.source.touch()
    with mock.patch.object(source, "build", return_value=(program,)):
        found = register("local", settings_of("local", loadBalancer={"kind": kind}))
    assert program.key in {one.inputs["key"] for one in found if one.type == "local:index:BucketObject"}
    groups = {one.name: one.inputs["userData"] for one in found if one.type == "local:index:MachineGroup"}
    before = {name: group.inputs["userData"] for name, group in of("local", "MachineGroup").items()}
    assert {name for name in groups if groups[name] != before[name]} == {"local-balancers"}
    machine = machine_document(groups["local-balancers"])
    assert machine["balancing"]["proxy"] == kind
    assert [one["path"] for one in machine["artifacts"]] == [program.path]
    assert [one.inputs["memoryMb"] for one in found if one.inputs.get("role") == "balancer"] == [memory]
    assert "proxy" not in documents("local")["local-balancers"]["balancing"]


def test_readiness_waits_for_every_machine() -> None:
    (readiness,) = of("local-critical", "Readiness").values()
    assert len(readiness.inputs["machines"]) == 3 + 5 + 2
    assert set(readiness.inputs["templates"]) == set(of("local-critical", "MachineGroup"))


def test_the_default_stack_has_a_worker_that_joins_with_a_token_which_masters_write() -> None:
    (worker,) = (group for group in of("local", "MachineGroup").values() if group.inputs["role"] == "worker")
    assert [slot["machine"] for slot in worker.inputs["slots"]] == ["worker-general-1"]
    assert worker.inputs["rolling"]
    assert "SECRET=worker-token" in worker.inputs["userData"]
    token = of("local", "Secret")["local-worker-token"].inputs
    assert (token["value"]["value"], token["writers"], token["readers"]) == ("", ["master"], ["master", "worker"])


def test_workers_get_a_new_template_after_the_control_plane() -> None:
    waited = {urn.rpartition("::")[2] for urn in of("local", "MachineGroup")["worker-general"].dependencies}
    assert waited >= {name for name, group in with_agents("local").items() if group.inputs["role"] == "master"}


def test_the_default_stack_fits_the_memory_that_the_readme_states() -> None:
    groups = of("local", "MachineGroup").values()
    assert sum(group.inputs["memoryMb"] * len(group.inputs["slots"]) for group in groups) <= 8 * 1024


def test_workers_are_replaced_before_new_authorities_sign() -> None:
    templates = set()
    for step in ({}, {"trusted": [1, 2]}):
        found = register("local", settings_of("local", authorities=step))
        templates |= {one.inputs["userData"] for one in found if one.custom and one.name == "worker-general"}
    assert len(templates) == 2


@pytest.mark.parametrize(
    ("changes", "same"),
    [
        ({"kubernetesVersion": RELEASES[1].kubernetes}, {"local-balancers"}),
        ({"etcd": {"version": list(ETCD)[1]}}, {"local-balancers", "worker-general"}),
    ],
    ids=["Kubernetes", "etcd"],
)
def test_another_version_changes_machines_that_run_it_and_no_others(
    changes: dict[str, Any], same: set[str], tmp_path: Path
) -> None:
    source = tmp_path / "libraries"
    source.touch()
    libraries = SimpleNamespace(name="agent-libraries", key="libraries", source=source, sha256=sha256(b"").hexdigest())

    def built_of(kubernetes: str, etcd: str = NEWEST_ETCD) -> Any:
        return SimpleNamespace(image=tmp_path / f"{kubernetes}-{etcd}", named=lambda _: libraries)

    def groups(**changes: Any) -> dict[str, Any]:
        with mock.patch.object(control_plane, "image_artifacts", built_of):
            found = register("local", settings_of("local", **changes))
        return inputs_of(found, "MachineGroup")

    before, now = groups(), groups(**changes)
    parts = ("image", "userData")
    assert {name for name in before if all(before[name][part] == now[name][part] for part in parts)} == same
