"""Users' programs work with the oldest and the newest supported SDK of Pulumi."""

import shutil

import pytest

from kube_ha.pulumi_sdk import TESTED
from tests.support.program.examples import IGNORED_FILES, ROOT
from tests.support.program.wheels import PYTHON, install, run, wheel

__all__ = ["wheel"]

CHECKS = (ROOT / "tests/support/program/installed_checks.py", ROOT / "tests/unit/testing/test_mocks.py")


@pytest.mark.parametrize("sdk", TESTED)
def test_stacks_examples_and_docs_run_under_the_public_mocks(wheel, sdk, tmp_path):
    install(tmp_path, wheel, f"pulumi=={sdk}", "pulumi-awsx==3.11.0", "pulumi-kubernetes==4.34.2")
    for folder in ("docs", "examples"):
        shutil.copytree(ROOT / folder, tmp_path / folder, symlinks=True, ignore=IGNORED_FILES)
    assert not [path for path in tmp_path.glob("examples/*/*") if path.is_symlink()]
    shutil.copy(ROOT / "README.md", tmp_path / "docs")
    files = [shutil.copy(file, tmp_path) for file in CHECKS]
    run(tmp_path, PYTHON, "-m", "pytest", "-q", "--tb=short", *files, SDK=sdk)
