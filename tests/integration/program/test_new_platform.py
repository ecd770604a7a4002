"""A new platform is its folder in `components/`, a file for the agent, and an entry in the registry."""

import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
TOY = Path(__file__).with_name("toy")
ENTRY = {
    "from kube_ha.components.platform_spec": "from kube_ha.components.toy import platforms as toy\n",
    '    LOCAL = "local"': '    TOY = "toy"\n',
    "    (Cloud.LOCAL, Management": "    (Cloud.TOY, Management.SELF_MANAGED): toy.SELF_MANAGED,\n",
}
"""A line of the registry → the line that goes before it."""


def test_a_toy_platform_changes_no_shared_file_but_the_registry(tmp_path):
    shutil.copytree(ROOT / "kube_ha", tmp_path / "kube_ha", ignore=shutil.ignore_patterns("go", "*.pyc.*"))
    (tmp_path / "tests").symlink_to(ROOT / "tests")
    shutil.copytree(TOY / "components/toy", tmp_path / "kube_ha/components/toy")
    shutil.copy(TOY / "kube_ha/node/platforms/toy.py", tmp_path / "kube_ha/node/platforms")
    registry = tmp_path / "kube_ha/components/registry.py"
    for line, added in ENTRY.items():
        registry.write_text(registry.read_text().replace(line, added + line))

    check = shutil.copy(TOY / "check.py", tmp_path)
    done = subprocess.run([sys.executable, check], cwd=tmp_path, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stderr
    steps = done.stdout.splitlines()[0].split()
    assert {"volume", "etcd"} <= set(steps)
    assert "worker-token" not in steps
