"""The day-two commands on a local cluster that is a component of a user's own program."""

import os
import sys

import pytest
import yaml

from kube_ha.toolchain.cache import binary
from tests.support.machines.upgrading import OLDER
from tests.support.program.examples import UserProgram

pytestmark = [pytest.mark.timeout(1500), pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

PROGRAM = """
import pulumi
from kube_ha.components.local import LocalControlPlane

LocalControlPlane(
    "shop",
    scenario="development",
    network={"cidr": "10.201.0.0/16"},
    deletion_protection=pulumi.Config().get_bool("deletionProtection", True),
)
"""


@pytest.fixture
def program(tmp_path):
    program = UserProgram(tmp_path, "python")
    program.write(PROGRAM)
    # An installed package puts this provider on PATH.
    project = program.folder / "Pulumi.yaml"
    plugins = {"providers": [{"name": "local", "path": str(tmp_path / "kube_ha/local/provider")}]}
    project.write_text(yaml.safe_dump({**yaml.safe_load(project.read_text()), "plugins": plugins}))
    yield program
    program.run(sys.executable, "-m", "kube_ha.local.provider", "purge", "--stack", "prod")


def test_commands_find_the_cluster_and_restore_its_data(program):
    program.pulumi("preview", *program.policies, env={"XDG_CACHE_HOME": str(program.top / "empty")})
    program.up()
    program.kube_ha("connect", "prod")

    def kubectl(*arguments):
        return program.run(str(binary("kubectl")), "--kubeconfig", ".state/kubeconfig-prod-shop", *arguments)

    kubectl("create", "configmap", "prices")
    program.kube_ha("snapshot", "prod")
    kubectl("delete", "configmap", "prices")
    program.kube_ha("undelete", "prod", "OBJECT=configmap/default/prices", "YES=1")
    assert "prices" in kubectl("get", "configmaps")

    snapshot = program.kube_ha("snapshot", "prod").split()[-1]
    assert snapshot in program.kube_ha("snapshots", "prod", "CLUSTER=shop")
    kubectl("create", "configmap", "mistake")
    program.kube_ha("restore", "prod", f"SNAPSHOT={snapshot}", "YES=1")
    assert "mistake" not in kubectl("get", "configmaps")

    # Both `upgrade` and a plain preview run the upgrade checks.
    older = OLDER.kubernetes
    program.kube_ha("upgrade", "prod", f"TO={older}")
    program.write(PROGRAM.replace('scenario="development",', f'scenario="development", kubernetes_version="{older}",'))
    assert f"all checks for Kubernetes {older} passed" in " ".join(program.pulumi("preview").split())

    program.write(PROGRAM)
    program.pulumi("config", "set", "deletionProtection", "false")
    program.up()
    program.pulumi("destroy", "--yes", "--skip-preview")
    assert program.resources() == []
