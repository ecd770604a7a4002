"""A worker's cloud-init: accepted by the tools that read it, and alike the masters where it must be."""

import base64
import gzip
import json
import re
import tomllib

import pytest

from kube_ha.node.boot import worker, worker_files
from kube_ha.node.boot.bare_source import bare
from kube_ha.node.kubernetes import bootstrap_token, cni, containerd, failover, kubelet
from kube_ha.node.kubernetes.kubelet import Host
from tests.support.rendering.fixtures import CLOUD, LOCAL
from tests.support.rendering.worker import TOKEN, config, described, files


def test_the_token_is_in_one_file_that_only_root_reads_and_in_no_message() -> None:
    holding = [file for file in config()["write_files"] if TOKEN in file["content"]]
    assert [(file["path"], file["permissions"]) for file in holding] == [(worker.JOIN, "0600")]
    assert TOKEN not in json.dumps(config()["runcmd"])
    assert TOKEN not in repr(described())


def test_containerd_makes_the_pod_network_that_an_agent_would_have_made() -> None:
    rendered = files()
    assert f'conf_template = "{cni.TEMPLATE}"' in rendered[containerd.CONFIGURATION]
    filled = rendered[cni.TEMPLATE].replace("{{.PodCIDR}}", "10.244.7.0/24")
    assert json.loads(filled) == cni.render("10.244.7.0/24", "10.244.0.0/16")
    # What is in the folder of configurations would be taken for one.
    assert not cni.TEMPLATE.startswith(cni.CONFIGURATION.rpartition("/")[0])


def test_a_masters_containerd_has_no_template_since_its_agent_writes_the_pod_network() -> None:
    assert "conf_template" not in containerd.render(CLOUD)


@pytest.mark.parametrize("host", [LOCAL, CLOUD], ids=str)
def test_containerds_configuration_is_toml_with_one_setting_more_than_a_masters(host: Host) -> None:
    own = tomllib.loads(files(host)[containerd.CONFIGURATION])["plugins"]["io.containerd.cri.v1.runtime"]["cni"]
    masters = tomllib.loads(containerd.render(host))["plugins"]["io.containerd.cri.v1.runtime"]["cni"]
    assert own == masters | {"conf_template": cni.TEMPLATE}


def test_only_a_container_remounts_and_a_cloud_machine_ignores_no_check() -> None:
    assert "remount" in files(LOCAL)[worker.PREPARE]
    assert "remount" not in files(CLOUD)[worker.PREPARE]
    assert worker.join(described(LOCAL))["nodeRegistration"]["ignorePreflightErrors"] == ["SystemVerification"]
    assert "ignorePreflightErrors" not in worker.join(described(CLOUD))["nodeRegistration"]


def test_the_kubelet_finds_its_folder_of_static_pods() -> None:
    assert "mkdir --parents /etc/kubernetes/manifests\n" in files()[worker.PREPARE]


def test_agents_keep_a_token_wherever_workers_read_one() -> None:
    assert set(worker.SECRET_STORES) == set(bootstrap_token.CLOUDS)


def test_the_program_that_clients_in_pods_need_is_plain_text_whatever_the_workstations_zlib() -> None:
    packed = next(file for file in config()["write_files"] if file["path"] == failover.PROGRAM)
    assert packed == {"path": failover.PROGRAM, "permissions": "0755", "content": bare(failover.program())}


def test_a_compressed_program_is_packed_as_cloud_init_unpacks_it() -> None:
    packed = worker.packed(failover.PROGRAM, failover.program(), compressed=True)
    assert packed["encoding"] == "gz+b64"
    assert gzip.decompress(base64.b64decode(packed["content"])).decode() == bare(failover.program())


def test_a_container_on_cgroup_v2_skips_the_check_that_needs_the_kernels_files() -> None:
    host = Host(container=True, cgroup_v1=False, swap=False)
    assert worker.join(described(host))["nodeRegistration"]["ignorePreflightErrors"] == ["SystemVerification"]


def test_binaries_are_found_where_packages_put_them_and_where_the_image_has_them() -> None:
    for unit in (containerd.UNIT, kubelet.UNIT):
        text = files()[f"/etc/systemd/system/{unit}"]
        assert re.search(r"(?m)^ExecStart=/usr/bin/env ", text)
        assert re.search(r"(?m)^Environment=PATH=/opt/kube-ha/bin:.*:/usr/bin:", text)


def test_where_the_user_brings_a_network_plugin_a_worker_makes_no_pod_network() -> None:
    own = files(pod_cidr=None)
    assert cni.TEMPLATE not in own
    assert "conf_template" not in own[containerd.CONFIGURATION]
    assert "masquerade" not in own[cni.RULES]


def test_a_worker_that_fetches_nothing_installs_nothing() -> None:
    assert "packages" not in config()
    assert worker_files.OBTAIN not in files()


def test_a_group_of_workers_has_its_labels_and_taints_whatever_zone_a_machine_is_in() -> None:
    labels = {"topology.kubernetes.io/zone": "$ZONE", "team": "shop"}
    joined = worker.join(described(labels=labels, taints=("dedicated=batch:NoSchedule", "gpu:NoExecute")))
    registration = joined["nodeRegistration"]
    assert registration["kubeletExtraArgs"] == [
        {"name": "node-labels", "value": "topology.kubernetes.io/zone=$ZONE,team=shop"}
    ]
    assert registration["taints"] == [
        {"key": "dedicated", "value": "batch", "effect": "NoSchedule"},
        {"key": "gpu", "effect": "NoExecute"},
    ]


def test_a_worker_of_a_local_stack_reads_its_token_and_has_no_taint_that_nobody_takes_away() -> None:
    rendered = files(LOCAL, token="", secret=bootstrap_token.SECRET, cloud="local")
    assert worker.JOIN not in rendered
    assert "/v1/secrets/$SECRET" in rendered[worker.COMPLETE]
    registration = worker.join(described(LOCAL, token="", secret=bootstrap_token.SECRET))["nodeRegistration"]
    assert {flag["name"] for flag in registration["kubeletExtraArgs"]} == {"node-labels", "provider-id"}
