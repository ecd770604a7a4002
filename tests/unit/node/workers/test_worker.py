"""A worker's rendered cloud-init user data."""

import json
import re
import tomllib
from unittest.mock import Mock

import pytest

from kube_ha.control_plane import worker_user_data
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.network import cni
from kube_ha.node.workers import bootstrap_token, join_document, specification, worker, worker_files
from tests.support.rendering.fixtures import CLOUD, LOCAL
from tests.support.rendering.worker import TOKEN, config, described_by, files, make_worker


def test_token_appears_only_in_one_root_only_file() -> None:
    with_token = [file for file in config(bucket="stack")["write_files"] if TOKEN in file["content"]]
    assert [(file["path"], file["permissions"]) for file in with_token] == [(specification.WORKER_FILE, "0600")]
    assert TOKEN not in json.dumps(config(bucket="stack")["runcmd"])
    assert TOKEN not in repr(make_worker())


def test_cni_template_renders_the_same_network_as_the_agent() -> None:
    rendered = files()
    assert f'conf_template = "{cni.TEMPLATE}"' in rendered[containerd.CONFIGURATION]
    filled = rendered[cni.TEMPLATE].replace("{{.PodCIDR}}", "10.244.7.0/24")
    assert json.loads(filled) == cni.render("10.244.7.0/24", "10.244.0.0/16")
    # A file in the CNI configuration directory would be loaded as a configuration.
    assert not cni.TEMPLATE.startswith(cni.CONFIGURATION.rpartition("/")[0])


def test_control_plane_containerd_has_no_cni_template() -> None:
    assert "conf_template" not in containerd.render(CLOUD)


@pytest.mark.parametrize("host", [LOCAL, CLOUD], ids=str)
def test_worker_containerd_cni_settings_add_only_the_template(host: Host) -> None:
    own = tomllib.loads(files(host)[containerd.CONFIGURATION])["plugins"]["io.containerd.cri.v1.runtime"]["cni"]
    masters = tomllib.loads(containerd.render(host))["plugins"]["io.containerd.cri.v1.runtime"]["cni"]
    assert own == masters | {"conf_template": cni.TEMPLATE}


def test_only_containers_ignore_preflight_errors() -> None:
    assert join_document.join(make_worker(LOCAL))["nodeRegistration"]["ignorePreflightErrors"] == ["SystemVerification"]
    assert "ignorePreflightErrors" not in join_document.join(make_worker(CLOUD))["nodeRegistration"]


@pytest.mark.parametrize("container", [True, False])
def test_preparation_applies_the_kernel_settings_and_creates_the_static_pod_directory(container, tmp_path, monkeypatch):
    monkeypatch.setattr(worker_files, "MANIFESTS", str(tmp_path / "etc/manifests"))
    monkeypatch.setattr(worker_files.kernel, "prepare", prepare := Mock())
    worker_files.prepare(make_worker(LOCAL if container else CLOUD))
    assert (tmp_path / "etc/manifests").is_dir()
    assert prepare.call_args.kwargs["is_container"] is container


def test_agents_store_a_token_on_every_cloud_where_workers_read_one() -> None:
    assert set(specification.SECRET_STORES) == set(bootstrap_token.CLOUDS)


def test_the_program_reads_the_settings_from_the_user_data() -> None:
    kubelet_file = specification.Download(f"artifacts/{'0' * 64}/kubelet", "/opt/kube-ha/bin/kubelet")
    described = make_worker(LOCAL, bucket="stack", files=(kubelet_file,), taints=("a=b:NoSchedule",), pod_cidr=None)
    assert described_by(worker_user_data.render(described)) == described


def test_settings_of_other_releases_are_readable_and_defaults_are_not_in_the_user_data() -> None:
    values = json.loads(make_worker().encode())
    assert not {"mtu", "files", "drain_program"} & values.keys()
    later = {**values, "later": 1, "host": {**values["host"], "later": 2}}
    assert specification.Worker.decode(json.dumps(later)) == make_worker()


def test_a_file_that_other_software_has_edited_stays_until_the_program_changes_it(tmp_path) -> None:
    rendered = {"/etc/edited": "one", "/etc/deleted": "one", "/etc/changed": "one"}
    assert worker.write_changed(tmp_path, rendered) == set(rendered)
    (tmp_path / "etc/edited").write_text("an operator's")
    (tmp_path / "etc/deleted").unlink()
    assert worker.write_changed(tmp_path, {**rendered, "/etc/changed": "two"}) == {"/etc/deleted", "/etc/changed"}
    assert [(tmp_path / path[1:]).read_text() for path in rendered] == ["an operator's", "one", "two"]


def test_a_host_keeps_its_own_shutdown_timeout() -> None:
    assert specification.STOPPING in files(cloud="aws")
    assert specification.STOPPING not in files(cloud="hosts")


def test_container_on_cgroup_v2_skips_system_verification() -> None:
    host = Host(container=True, cgroup_v1=False, swap=False)
    assert join_document.join(make_worker(host))["nodeRegistration"]["ignorePreflightErrors"] == ["SystemVerification"]


def test_units_find_binaries_from_packages_and_from_the_image() -> None:
    for unit in (containerd.UNIT, kubelet.UNIT):
        text = files()[f"/etc/systemd/system/{unit}"]
        assert re.search(r"(?m)^ExecStart=/usr/bin/env ", text)
        assert re.search(r"(?m)^Environment=PATH=/opt/kube-ha/bin:.*:/usr/bin:", text)


def test_worker_has_no_pod_network_with_a_custom_cni_plugin() -> None:
    own = files(pod_cidr=None)
    assert cni.TEMPLATE not in own
    assert "conf_template" not in own[containerd.CONFIGURATION]
    assert "masquerade" not in own[cni.RULES]


def test_worker_without_downloads_installs_no_packages() -> None:
    assert "packages" not in config(bucket="stack")


def test_worker_registers_with_the_labels_and_taints_of_its_group() -> None:
    labels = {"topology.kubernetes.io/zone": "$ZONE", "team": "shop"}
    joined = join_document.join(make_worker(labels=labels, taints=("dedicated=batch:NoSchedule", "gpu:NoExecute")))
    registration = joined["nodeRegistration"]
    assert registration["kubeletExtraArgs"] == [
        {"name": "node-labels", "value": "topology.kubernetes.io/zone=$ZONE,team=shop"}
    ]
    assert registration["taints"] == [
        {"key": "dedicated", "value": "batch", "effect": "NoSchedule"},
        {"key": "gpu", "effect": "NoExecute"},
    ]


def test_local_worker_reads_its_token_and_sets_no_cloud_provider() -> None:
    assert "/v1/secrets/$SECRET" in make_worker(LOCAL).platform.worker_boot
    registration = join_document.join(make_worker(LOCAL, token="", secret=bootstrap_token.SECRET))["nodeRegistration"]
    assert {flag["name"] for flag in registration["kubeletExtraArgs"]} == {"node-labels", "provider-id"}
