"""Tests of the repository's local stacks, built without the engine."""

from hashlib import sha256
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest

from kube_ha.components.local.self_managed import control_plane
from kube_ha.releases import ETCD, NEWEST_ETCD, RELEASES
from kube_ha.toolchain.debian import debian_nginx
from kube_ha.toolchain.machines import envoy
from kube_ha.toolchain.machines.artifacts import Artifact
from tests.support.control_planes import built, register
from tests.support.program.recorder import Registration, inputs_of, of_type, plane
from tests.support.program.stacks import NAMES, machine_document, settings_of
from tests.support.rendering.worker import described_by

LOCAL = [name for name in NAMES if name.startswith("local")]


def of(stack: str, kind: str) -> dict[str, Registration]:
    return of_type(built(stack), kind)


def with_agents(stack: str) -> dict[str, Registration]:
    """Return the machine groups that run the agent, which is every group except workers."""
    return {name: group for name, group in of(stack, "MachineGroup").items() if group.inputs["role"] != "worker"}


def documents(stack: str) -> dict[str, dict[str, Any]]:
    """Return the machine document of each group."""
    return {name: machine_document(group.inputs["userData"]) for name, group in with_agents(stack).items()}


@pytest.mark.parametrize("stack", LOCAL)
def test_machines_match_the_topology(stack: str) -> None:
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
def test_bucket_objects_are_not_protected(stack: str) -> None:
    assert not any(registered.protect for registered in of(stack, "BucketObject").values())


@pytest.mark.parametrize("stack", LOCAL)
def test_machine_groups_depend_on_the_objects_they_download(stack: str) -> None:
    objects = set(of(stack, "BucketObject"))
    assert objects
    for group in with_agents(stack).values():
        assert objects <= {urn.split("::")[-1] for urn in group.dependencies}


@pytest.mark.parametrize("stack", LOCAL)
def test_destroy_hits_a_protected_resource_before_any_machine(stack: str) -> None:
    readiness = of(stack, "Readiness")
    assert [check.protect for check in readiness.values()] == [True]
    dependents = [
        registered for registered in built(stack) if any("Readiness::" in urn for urn in registered.dependencies)
    ]
    # Only the saved settings come after the check, and they are protected too.
    assert [(registered.type, registered.protect) for registered in dependents] == [("pulumi:index:Stash", True)]


@pytest.mark.parametrize("stack", LOCAL)
def test_machine_addresses_are_unique(stack: str) -> None:
    slots = [slot for group in of(stack, "MachineGroup").values() for slot in group.inputs["slots"]]
    addresses = [slot["address"] for slot in slots]
    assert len(set(addresses)) == len(addresses)


@pytest.mark.parametrize("stack", LOCAL)
def test_user_data_has_no_private_key_and_fits_the_cloud_size_limit(stack: str) -> None:
    assert not any("PRIVATE" in group.inputs["userData"] for group in of(stack, "MachineGroup").values())
    for group in with_agents(stack).values():
        assert len(group.inputs["userData"].encode()) < 16 * 1024


@pytest.mark.parametrize("stack", LOCAL)
def test_a_child_has_its_component_as_parent(stack: str) -> None:
    for registered in built(stack):
        if registered.type.startswith(("local:", "tls:", "random:")):
            assert "kube-ha:" in registered.parent, registered.name


def test_control_plane_nodes_cannot_read_the_etcd_peer_ca_in_critical() -> None:
    readers = {s.inputs["name"]: s.inputs["readers"] for s in of("local-critical", "Secret").values()}
    assert readers["etcd-peer-ca"] == ["member"]
    assert readers["kubernetes-ca"] == ["master"]


def test_balancers_read_no_secret() -> None:
    for stack in LOCAL:
        assert not any("balancer" in secret.inputs["readers"] for secret in of(stack, "Secret").values())


def test_endpoint_is_the_virtual_ip_or_the_only_control_plane_node() -> None:
    assert documents("local")["local-master-1"]["kubernetes"]["endpoint"] == "10.77.0.10:6443"
    assert documents("local-development")["local-development-master-1"]["kubernetes"]["endpoint"] == "10.78.1.21:6443"


def test_external_load_balancer_is_in_every_certificate_and_configuration() -> None:
    registered = register("local", settings_of("local", loadBalancer={"endpoint": "api.example.com:443"}))
    groups = {item.name: item.inputs["userData"] for item in registered if item.type == "local:index:MachineGroup"}
    assert not any("balancer" in name for name in groups)
    for number in (1, 2, 3):
        machine = machine_document(groups[f"local-master-{number}"])
        assert machine["kubernetes"]["endpoint"] == "api.example.com:443"
        assert machine["kubernetes"]["certificate_names"] == ["api.example.com"]
    assert "api.example.com:443" in groups["worker-general"]
    assert plane(registered).inputs["loadBalancer"] == {"endpoint": "api.example.com:443"}


@pytest.mark.parametrize(("kind", "source", "memory"), [("nginx", debian_nginx, 256), ("envoy", envoy, 384)])
def test_proxy_kind_changes_only_the_load_balancer_machines(
    tmp_path: Path, kind: str, source: object, memory: int
) -> None:
    program = Artifact(
        name=kind, version="1", source=tmp_path / kind, sha256="0" * 64, path=f"/opt/{kind}", executable=True,
        roles=("balancer",),
    )  # fmt: skip
    program.source.touch()
    with mock.patch.object(source, "build", return_value=(program,)):
        registered = register("local", settings_of("local", loadBalancer={"kind": kind}))
    assert program.key in {item.inputs["key"] for item in registered if item.type == "local:index:BucketObject"}
    groups = {item.name: item.inputs["userData"] for item in registered if item.type == "local:index:MachineGroup"}
    before = {name: group.inputs["userData"] for name, group in of("local", "MachineGroup").items()}
    assert {name for name in groups if groups[name] != before[name]} == {"local-balancers"}
    machine = machine_document(groups["local-balancers"])
    assert machine["balancing"]["proxy"] == kind
    assert [item["path"] for item in machine["artifacts"]] == [program.path]
    assert [item.inputs["memoryMb"] for item in registered if item.inputs.get("role") == "balancer"] == [memory]
    assert "proxy" not in documents("local")["local-balancers"]["balancing"]


def test_readiness_waits_for_every_machine() -> None:
    (readiness,) = of("local-critical", "Readiness").values()
    assert len(readiness.inputs["machines"]) == 3 + 5 + 2
    assert set(readiness.inputs["templates"]) == set(of("local-critical", "MachineGroup"))


def test_default_worker_joins_with_a_token_that_control_plane_nodes_write() -> None:
    (worker,) = (group for group in of("local", "MachineGroup").values() if group.inputs["role"] == "worker")
    assert [slot["machine"] for slot in worker.inputs["slots"]] == ["worker-general-1"]
    assert worker.inputs["rolling"]
    assert (described_by(worker.inputs["userData"]).secret, described_by(worker.inputs["userData"]).token) == (
        "worker-token",
        "",
    )
    token = of("local", "Secret")["local-worker-token"].inputs
    assert (token["value"]["value"], token["writers"], token["readers"]) == ("", ["master"], ["master", "worker"])


def test_workers_get_a_new_template_after_the_control_plane() -> None:
    dependencies = {urn.rpartition("::")[2] for urn in of("local", "MachineGroup")["worker-general"].dependencies}
    assert dependencies >= {name for name, group in with_agents("local").items() if group.inputs["role"] == "master"}


def test_the_default_stack_fits_the_memory_that_the_readme_states() -> None:
    groups = of("local", "MachineGroup").values()
    assert sum(group.inputs["memoryMb"] * len(group.inputs["slots"]) for group in groups) <= 8 * 1024


def test_workers_are_replaced_before_the_new_cas_sign() -> None:
    templates = set()
    for step in ({}, {"trusted": [1, 2]}):
        registered = register("local", settings_of("local", authorities=step))
        templates |= {item.inputs["userData"] for item in registered if item.custom and item.name == "worker-general"}
    assert len(templates) == 2


@pytest.mark.parametrize(
    ("changes", "same"),
    [
        ({"kubernetesVersion": RELEASES[1].kubernetes}, {"local-balancers"}),
        ({"etcd": {"version": list(ETCD)[1]}}, {"local-balancers", "worker-general"}),
    ],
    ids=["Kubernetes", "etcd"],
)
def test_version_change_affects_only_machines_that_run_that_software(
    changes: dict[str, Any], same: set[str], tmp_path: Path
) -> None:
    source = tmp_path / "libraries"
    source.touch()
    libraries = SimpleNamespace(name="agent-libraries", key="libraries", source=source, sha256=sha256(b"").hexdigest())

    def built_of(kubernetes: str, etcd: str = NEWEST_ETCD) -> Any:
        return SimpleNamespace(image=tmp_path / f"{kubernetes}-{etcd}", named=lambda _: libraries)

    def groups(**changes: Any) -> dict[str, Any]:
        with mock.patch.object(control_plane, "image_artifacts", built_of):
            registered = register("local", settings_of("local", **changes))
        return inputs_of(registered, "MachineGroup")

    before, now = groups(), groups(**changes)
    parts = ("image", "userData")
    assert {name for name in before if all(before[name][part] == now[name][part] for part in parts)} == same
