"""Machines have an older Python than the workstation, on which the other tests of kube_ha/node run."""

import subprocess
import tarfile

import pytest

from kube_ha.places import PACKAGE
from kube_ha.toolchain.machines import bundle, cloud_libraries, host_artifacts
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools.install import Installer
from kube_ha.toolchain.tools.substitutes import Substitutes

IMPORT_ALL = """
import importlib, sys
for name in sys.argv[1:]:
    importlib.import_module(name)
import boto3
boto3.client("s3", region_name="eu-west-1", aws_access_key_id="a", aws_secret_access_key="b")
"""


def unpack(archive, folder):
    with tarfile.open(archive) as tar:
        tar.extractall(folder, filter="tar")
        return tar.getnames()


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    folder = tmp_path_factory.mktemp("userland")
    installer = Installer(substitutes=Substitutes(allowed=True))
    unpack(host_artifacts.from_debian(host_platform().architecture, installer)[0].source, folder)
    return folder / "bin/python3"


def run(python, folder, *arguments):
    return subprocess.run([python, "-B", *arguments], cwd=folder, env={}, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("is_worker", [False, True])
def test_every_deployed_module_can_be_imported_with_the_locked_libraries(python, tmp_path, is_worker):
    unpack(cloud_libraries.build("aws").source, tmp_path)
    files = unpack(bundle.build(tmp_path / "bundles", is_worker=is_worker).file, tmp_path)
    modules = [
        name.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for name in files if name.endswith(".py")
    ]
    assert f"kube_ha.node.{'workers' if is_worker else 'agent'}.__main__" in modules
    result = run(python, tmp_path, "-c", IMPORT_ALL, *modules)
    assert result.returncode == 0, result.stderr


def test_an_old_python_on_the_workstation_is_named_as_the_cause(python):
    for arguments in (["-m", "kube_ha", "status"], ["__main__.py"]):
        result = run(python, PACKAGE.parent, *arguments)
        assert result.returncode == 1
        assert "kube-ha needs Python 3.15 or newer" in result.stderr
