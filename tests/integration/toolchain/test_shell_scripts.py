"""ShellCheck accepts the repository's shell scripts, and those that kube-ha writes for machines."""

import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from kube_ha.control_plane.worker_user_data import launcher_script
from kube_ha.drills.clouds.local import FILL
from kube_ha.hosts import install
from kube_ha.hosts.firewalls.programs import Ufw
from kube_ha.node.addons import local_storage
from kube_ha.node.boot import cloud_init
from kube_ha.node.hosts import patching
from kube_ha.node.kubernetes import kubelet
from tests.support import conda
from tests.support.machines.clone import REPOSITORY
from tests.support.rendering.machines import MACHINES
from tests.support.rendering.worker import make_worker

FILES = [REPOSITORY / "bin/kube-ha", REPOSITORY / ".ci/run", *sorted(REPOSITORY.glob("kube_ha/**/*.sh"))]


def scripts():
    yield from ((str(file.relative_to(REPOSITORY)), file.read_text()) for file in FILES)
    for cloud in ("local", "aws"):
        worker = make_worker(cloud=cloud, secret="token", token="", group="general")  # noqa: S106 - a secret's name
        machine = MACHINES["balancer"].model_copy(update={"cloud": cloud})
        yield f"{cloud} bootstrap", cloud_init.bootstrap(machine)
        yield f"{cloud} worker", launcher_script(replace(worker, bucket="bucket"))
    yield "extraction", install.extract_script("a", "b") + install.start_test(Path("/python3"))
    yield from (("upload", install.RECEIVE), ("ufw", Ufw.removal), ("full disk", FILL), ("pulls", kubelet.FORGET_PULLS))
    yield from patching.UPDATES.items()
    # Only the volume's own folder must get the mode, which SC2174 warns about.
    yield "volumes", "# shellcheck disable=SC2174\n" + "".join(local_storage.SCRIPTS.values())


@pytest.mark.parametrize("text", [pytest.param(text, id=name) for name, text in scripts()])
def test_script_has_no_findings(text):
    shellcheck = conda.installed("shellcheck", {"shellcheck": "0.11.0"}) / "bin/shellcheck"
    command = [shellcheck, "--shell=sh", "--severity=warning", "--format=gcc", "-"]
    result = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert (result.stdout + result.stderr, result.returncode) == ("", 0)
