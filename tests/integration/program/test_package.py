"""The package does outside a clone what `make` does in one: built, installed, and used in a folder of its own."""

import os
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
import yaml

from kube_ha import __version__
from kube_ha.toolchain.cache import MissingToolError, binary

ROOT = Path(__file__).resolve().parents[3]
INSTALL = (sys.executable, "-m", "uv", "pip", "install", "--quiet", "--no-deps", "--python", ".venv/bin/python")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Where somebody works: an environment that has the package, and nothing else."""
    folder = tmp_path_factory.mktemp("infrastructure")
    run(ROOT, sys.executable, "-m", "uv", "build", "--quiet", "--wheel", "--out-dir", str(folder / "dist"), str(ROOT))
    run(folder, sys.executable, "-m", "uv", "venv", "--quiet", "--python", sys.executable, ".venv")
    (wheel,) = (folder / "dist").glob("*.whl")
    run(folder, *INSTALL, str(wheel))
    # What it needs is here already: to install it anew would test pip.
    site = next((folder / ".venv/lib").glob("python3*/site-packages"))
    (site / "needed.pth").write_text(f"{sysconfig.get_path('purelib')}\n")
    return folder


def run(folder: Path, *command: str) -> str:
    """What a command says."""
    env = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "VIRTUAL_ENV")}
    done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_new_makes_a_project_that_pulumi_takes(folder: Path) -> None:
    assert "kube-ha up dev-aws" in run(folder, ".venv/bin/kube-ha", "new", "dev-aws")
    options = yaml.safe_load((folder / "Pulumi.yaml").read_text())["runtime"]["options"]
    assert options == {"toolchain": "pip", "virtualenv": ".venv"}
    assert yaml.safe_load((folder / "stacks/Pulumi.dev-aws.yaml").read_text())["config"]["kube-ha:cloud"] == "aws"
    assert (folder / "requirements.txt").read_text().startswith("kube-ha[aws] @ file://")


def test_new_writes_a_test_that_passes_and_a_workflow_that_runs_it(folder: Path) -> None:
    run(folder, ".venv/bin/kube-ha", "new", "dev-aws")
    assert "1 passed" in run(folder, ".venv/bin/python", "-m", "pytest", "-k", "dev-aws")
    jobs = yaml.safe_load((folder / ".github/workflows/pull-request.yml").read_text())["jobs"]
    assert jobs["test"]["steps"][-1]["run"].endswith("pytest")
    assert "--policy-pack policy" in jobs["preview"]["steps"][-1]["run"]


def test_the_wheel_has_a_version_types_and_the_old_names(folder: Path) -> None:
    assert run(folder, ".venv/bin/kube-ha", "--version") == f"kube-ha {__version__}\n"
    assert yaml.safe_load((ROOT / "policy/PulumiPolicy.yaml").read_text())["version"] == __version__
    site = next((folder / ".venv/lib").glob("python3*/site-packages"))
    assert sorted(path.name for path in site.glob("[a-z]*") if path.is_dir()) == [
        "kube_ha",
        f"kube_ha-{__version__}.dist-info",
    ]
    assert (site / "kube_ha/py.typed").is_file()
    old = "import kube_ha.component, kube_ha.aws.regions as r; print(r.__file__)"
    assert run(folder, ".venv/bin/python", "-c", old) == f"{site}/kube_ha/components/aws/regions.py\n"


def test_new_leaves_what_is_there(folder: Path) -> None:
    (folder / "stacks").mkdir(exist_ok=True)
    (folder / "stacks/Pulumi.dev-gke.yaml").write_text("config: {}\n")
    assert "stacks/Pulumi.dev-gke.yaml" not in run(folder, ".venv/bin/kube-ha", "new", "dev-gke").split("Next")[0]
    assert (folder / "stacks/Pulumi.dev-gke.yaml").read_text() == "config: {}\n"


def test_a_stack_is_previewed_there_with_its_policies(folder: Path) -> None:
    try:
        binary("pulumi")
    except MissingToolError as error:
        pytest.skip(str(error))
    run(folder, ".venv/bin/kube-ha", "new", "local-development")
    # What the engine needs for any cloud; `kube-ha up` gets the machines' image as well.
    run(folder, ".venv/bin/python", "-m", "kube_ha.toolchain", "tools", "--quiet", "pulumi")
    exports = run(folder, ".venv/bin/kube-ha", "env")
    preview = "pulumi preview --non-interactive --policy-pack policy --stack local-development"
    told = run(folder, "sh", "-c", f"{exports}\npulumi stack init local-development >&2 && {preview}")
    assert "kube-ha:local:ControlPlane" in told
    assert "Policies:" in told


def test_messages_name_commands_as_they_are_typed_there(folder: Path) -> None:
    say = "from kube_ha.toolchain.progress import complain, console; complain('no tools: run `make tools`');"
    say += " console.print('make room, or make down STACK=local')"
    assert run(folder, ".venv/bin/python", "-c", say) == (
        "error: no tools: run `kube-ha tools`\nmake room, or kube-ha down STACK=local\n"
    )


def test_a_git_url_gives_the_same_package_and_stays_the_way_to_upgrade(folder: Path, tmp_path: Path) -> None:
    repository = tmp_path / "kube-ha.git"
    git = (
        "git",
        f"--git-dir={repository}",
        f"--work-tree={ROOT}",
        "-c",
        "user.name=test",
        "-c",
        "user.email=test@test",
    )
    run(tmp_path, "git", "init", "--quiet", "--bare", str(repository))
    run(ROOT, *git, "add", "--all")
    run(ROOT, *git, "commit", "--quiet", "--message=everything")
    run(tmp_path, sys.executable, "-m", "uv", "venv", "--quiet", "--python", sys.executable, ".venv")
    run(tmp_path, *INSTALL, f"git+file://{repository}")
    assert modules(tmp_path) == modules(folder)
    site = next((tmp_path / ".venv/lib").glob("python3*/site-packages"))
    (site / "needed.pth").write_text(f"{sysconfig.get_path('purelib')}\n")
    run(tmp_path, ".venv/bin/kube-ha", "new", "dev-aws")
    commit = run(ROOT, *git, "rev-parse", "HEAD").strip()
    assert (tmp_path / "requirements.txt").read_text() == f"kube-ha[aws] @ git+file://{repository}@{commit}\n"


def modules(folder: Path) -> dict[str, str]:
    """What an environment has of the package."""
    package = next((folder / ".venv/lib").glob("python3*/site-packages/kube_ha"))
    return {str(path.relative_to(package)): path.read_text() for path in package.rglob("*.py")}
