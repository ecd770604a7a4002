import re

import pytest

from kube_ha.toolchain.environment import REPOSITORY


@pytest.mark.parametrize(
    "name",
    [
        "Makefile",
        "README.md",
        "docs/first-cluster-on-aws.md",
        "kube_ha/__init__.py",
        "kube_ha/cli/stack/templates/job-setup.yml.txt",
        "kube_ha/cli/stack/templates/pull-request.yml.txt",
        "kube_ha/offline/pyproject.toml",
        "kube_ha/toolchain/python_environment.py",
        "pyproject.toml",
    ],
)
def test_file_names_the_projects_python_version(name):
    pattern = r'(?:[Pp]ython ?|python-version: "|requires-python = ">=|version_info < \(|MINIMUM = \()3(?:\.|, )(\d+)'
    named = {f"3.{minor}" for minor in re.findall(pattern, (REPOSITORY / name).read_text())}
    assert named == {(REPOSITORY / ".python-version").read_text().strip()}
