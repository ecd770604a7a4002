import tomllib

import pytest

from kube_ha.control_plane.configuration.containerd import drop_in
from kube_ha.node.kubernetes.host_configuration import CONTAINERD_SETTINGS, affected_programs

RUNTIME = '[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runsc]\n'
GVISOR = f'{RUNTIME}runtime_type = "io.containerd.runsc.v1"\n'


@pytest.mark.parametrize(
    "text", [f"version = 3\n{GVISOR}", "\ufeff" + GVISOR.replace("\n", "\r\n"), "  " + GVISOR.replace("\n", "\n  ")]
)
def test_a_file_as_people_save_it_gives_the_same_drop_in(text):
    assert drop_in(text) == drop_in(GVISOR)
    assert tomllib.loads(drop_in(text))["version"] == 3


@pytest.mark.parametrize(
    ("text", "fix"),
    [
        ("/etc/containerd/nvidia.toml", "not valid TOML"),
        (f"version = 2\n{GVISOR}", "containerd config migrate"),
        (GVISOR.replace("cri.v1.runtime", "grpc.v1.cri"), "containerd 2 ignores this table"),
        (RUNTIME, "the runtime runsc has no type"),
        ('root = "/data"', "root: kube-ha depends on this setting"),
        ('[plugins."io.containerd.cri.v1.images".registry]', "`registries`"),
    ],
)
def test_a_setting_without_effect_or_against_the_node_is_refused(text, fix):
    with pytest.raises(ValueError, match=fix):
        drop_in(text)


def test_a_change_restarts_only_containerd():
    assert affected_programs({}, {CONTAINERD_SETTINGS: GVISOR}) == ["containerd"]
