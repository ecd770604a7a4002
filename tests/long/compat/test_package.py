"""Tests of the kube-ha and kube-ha-offline distributions, built, installed and used outside the clone."""

import json
import shlex
import sys
import tarfile
import tomllib
import zipfile
from pathlib import Path

import pytest
import yaml

from kube_ha import __version__
from kube_ha.toolchain import cache
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.tools import offline_package, versions
from tests.support.program.wheels import KUBE_HA, PYTHON, ROOT, UV, WHEEL, install, run, site_packages

OFFLINE_WHEEL = f"kube_ha_offline-{__version__}-py3-none-any.whl"

IMPORT_MODULES = """
import importlib, importlib.util, sys
import pulumi_policy

assert not importlib.util.find_spec("tests")
pulumi_policy.PolicyPack = lambda *args, **kwargs: None  # kube_ha.policy.__main__ would start a server.
for name in sys.argv[1:]:
    assert importlib.import_module(name).__file__.startswith(sys.prefix), name
"""


@pytest.fixture(scope="module")
def dist(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with the sdist and the wheel of both distributions."""
    dist = tmp_path_factory.mktemp("dist")
    for source in (ROOT, ROOT / offline_package.SUBDIRECTORY):
        run(ROOT, *UV, "build", "--quiet", "--sdist", "--wheel", "--out-dir", str(dist), str(source))
    return dist


@pytest.fixture(scope="module")
def project(dist: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a user's directory whose .venv has kube-ha, but not kube-ha-offline."""
    project = tmp_path_factory.mktemp("infrastructure")
    install(project, str(dist / WHEEL))
    return project


def run_offline(project: Path, cache_home: Path, *arguments: str) -> str:
    """Run Python without the official hosts and without tools on PATH. Expect a failure, and return the output."""
    return run(project, PYTHON, *arguments, status=1, KUBE_HA_OFFLINE="1", XDG_CACHE_HOME=str(cache_home), PATH="")


def installed_modules(project: Path) -> dict[str, str]:
    """Return the source of each installed module of kube_ha, by path."""
    package = site_packages(project) / "kube_ha"
    return {str(path.relative_to(package)): path.read_text() for path in package.rglob("*.py")}


def wheel_files(wheel: Path) -> list[str]:
    with zipfile.ZipFile(wheel) as archive:
        return [name for name in archive.namelist() if ".dist-info/" not in name]


def wheel_modules(wheel: Path) -> list[str]:
    files = [name for name in wheel_files(wheel) if name.endswith(".py")]
    return [name.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for name in files]


def test_new_creates_a_pulumi_project(project: Path) -> None:
    assert "kube-ha up --stack dev-aws" in run(project, KUBE_HA, "new", "dev-aws")
    options = yaml.safe_load((project / "Pulumi.yaml").read_text())["runtime"]["options"]
    assert options == {"toolchain": "pip", "virtualenv": ".venv"}
    assert yaml.safe_load((project / "stacks/Pulumi.dev-aws.yaml").read_text())["config"]["kube-ha:cloud"] == "aws"
    assert (project / "requirements.txt").read_text().startswith("kube-ha[aws] @ file://")


def test_new_writes_a_passing_test_and_a_workflow_that_runs_it(project: Path) -> None:
    run(project, KUBE_HA, "new", "dev-aws")
    assert "2 passed" in run(project, PYTHON, "-m", "pytest", "-k", "dev-aws")
    jobs = yaml.safe_load((project / ".github/workflows/pull-request.yml").read_text())["jobs"]
    assert jobs["test"]["steps"][-1]["run"].endswith("pytest")
    assert "kube-ha preview --stack dev-aws" in jobs["preview"]["steps"][-1]["run"]


def test_new_keeps_existing_files(project: Path) -> None:
    (project / "stacks").mkdir(exist_ok=True)
    (project / "stacks/Pulumi.dev-gke.yaml").write_text("config: {}\n")
    assert "stacks/Pulumi.dev-gke.yaml" not in run(project, KUBE_HA, "new", "dev-gke").split("Next")[0]
    assert (project / "stacks/Pulumi.dev-gke.yaml").read_text() == "config: {}\n"


def test_wheel_has_a_version_type_information_and_the_old_import_names(project: Path) -> None:
    assert run(project, KUBE_HA, "--version") == f"kube-ha {__version__}\n"
    assert yaml.safe_load((ROOT / "policy/PulumiPolicy.yaml").read_text())["version"] == __version__
    site = site_packages(project)
    assert sorted(path.name for path in site.glob("[a-z]*") if path.is_dir()) == [
        "kube_ha",
        f"kube_ha-{__version__}.dist-info",
    ]
    assert (site / "kube_ha/py.typed").is_file()
    script = "import kube_ha.component, kube_ha.aws.regions as r; print(r.__file__)"
    assert run(project, PYTHON, "-c", script) == f"{site}/kube_ha/platforms/aws_regions.py\n"


def test_wheel_and_sdist_have_no_offline_bench_emulator_or_go_files(dist: Path) -> None:
    with tarfile.open(dist / f"kube_ha-{__version__}.tar.gz") as sdist:
        archives = (wheel_files(dist / WHEEL), [name.partition("/")[2] for name in sdist.getnames()])
    for names in archives:
        assert "kube_ha/program.py" in names
        paths = [Path(name) for name in names]
        assert [path for path in paths if {"offline", "bench", "tests", "emulation"} & set(path.parts)] == []
        assert [path for path in paths if path.suffix == ".go" or path.name in ("go.mod", "go.sum")] == []


def test_offline_wheel_has_the_same_version_and_exactly_the_offline_sources(dist: Path) -> None:
    metadata = tomllib.loads((ROOT / "kube_ha/offline/pyproject.toml").read_text())["project"]
    assert (metadata["version"], metadata["dependencies"]) == (__version__, [f"kube-ha=={__version__}"])
    sources = [path for path in ROOT.glob("kube_ha/offline/*/**/*") if path.is_file() and path.suffix != ".pyc"]
    assert sorted(wheel_files(dist / OFFLINE_WHEEL)) == sorted(str(path.relative_to(ROOT)) for path in sources)


def test_every_module_imports_without_the_offline_package_and_the_tests(dist: Path, project: Path) -> None:
    modules = wheel_modules(dist / WHEEL)
    assert len(modules) > 300
    assert not (site_packages(project) / "kube_ha/offline").exists()
    # -I keeps the project's own tests/ directory off sys.path.
    run(project, PYTHON, "-I", "-c", IMPORT_MODULES, *modules)


def test_offline_modules_import_without_the_tests(dist: Path, tmp_path: Path) -> None:
    install(tmp_path, str(dist / WHEEL), str(dist / OFFLINE_WHEEL))
    # The __main__ modules are programs that only the engine can start. The preview test runs them.
    modules = [name for name in wheel_modules(dist / OFFLINE_WHEEL) if not name.endswith(".__main__")]
    assert "kube_ha.offline.plugins.random.kinds" in modules
    run(tmp_path, PYTHON, "-I", "-c", IMPORT_MODULES, *modules)


def test_source_build_without_the_offline_package_names_the_host_and_the_pip_command(
    dist: Path, project: Path, tmp_path: Path
) -> None:
    assert run_offline(project, tmp_path, "-m", "kube_ha.cli.toolchain", "tools", "runc") == (
        f"error: cannot download runc {versions.tool('runc').version}: github.com is unreachable: KUBE_HA_OFFLINE is"
        " set. Check your connection and HTTPS_PROXY. To build the tools from source instead, install"
        f" kube-ha-offline: {project}/{PYTHON} -m pip install 'kube-ha-offline @ {(dist / OFFLINE_WHEEL).as_uri()}'\n"
    )
    assert not (tmp_path / "kube-ha/tools").exists()


@pytest.mark.parametrize(
    ("receipt", "reason"),
    [
        ("official download", "the provider plugins: get.pulumi.com is unreachable"),
        ("built from Go modules", "get.pulumi.com is unreachable. The cached Pulumi CLI was built from source"),
    ],
    ids=["mock providers", "language host"],
)
def test_cached_engine_that_needs_substitutes_asks_for_the_offline_package(
    project: Path, tmp_path: Path, receipt: str, reason: str
) -> None:
    engine = tmp_path / "kube-ha/tools" / cache.folder(versions.tool("pulumi")).name
    engine.mkdir(parents=True)
    (engine / "receipt.json").write_text(json.dumps({"source": receipt, "seconds": 1}))
    (line,) = run_offline(project, tmp_path, "-m", "kube_ha.cli.toolchain", "tools", "pulumi").splitlines()
    assert reason in line
    assert "-m pip install 'kube-ha-offline @ " in line


@pytest.mark.parametrize("call", ["cloud_images.build('amd64', Installer())", "cloud_controller.build('aws')"])
def test_image_build_asks_for_the_offline_package(project: Path, tmp_path: Path, call: str) -> None:
    imports = "from kube_ha.toolchain.machines.cloud_artifacts import Installer, cloud_controller, cloud_images"
    line = run_offline(project, tmp_path, "-c", f"{imports}; {call}").splitlines()[-1]
    assert "InstallMethodError: cannot download the " in line
    assert "registry.k8s.io is unreachable" in line
    assert "-m pip install 'kube-ha-offline @ " in line


@pytest.mark.parametrize(
    ("origin", "expected"),
    [
        ({}, f"=={__version__}"),
        ({"url": "file:///src/kube-ha", "dir_info": {}}, " @ file:///src/kube-ha#subdirectory=kube_ha/offline"),
        ({"url": "file:///src/main.zip", "archive_info": {}}, " @ file:///src/main.zip#subdirectory=kube_ha/offline"),
    ],
    ids=["package index", "directory", "archive of the repository"],
)
def test_offline_requirement_uses_the_source_of_kube_ha(origin: dict[str, object], expected: str) -> None:
    assert offline_package.requirement(origin) == f"kube-ha-offline{expected}"


@pytest.mark.parametrize("command", ["emulate --stack dev-aws", "bench", "env --emulated", "outdated"])
def test_development_commands_report_that_they_need_a_clone(project: Path, tmp_path: Path, command: str) -> None:
    output = run(project, KUBE_HA, *command.split(), status=2, KUBE_HA_OFFLINE="1", XDG_CACHE_HOME=str(tmp_path))
    assert output.startswith(f"error: `kube-ha {command.split(maxsplit=1)[0]}` ")
    assert output.endswith("Run it in a git clone of kube-ha\n")


def test_stack_is_previewed_with_its_policies_when_both_wheels_are_installed(dist: Path, tmp_path: Path) -> None:
    try:
        binary("pulumi")
    except MissingToolError as error:
        pytest.skip(str(error))
    install(tmp_path, str(dist / WHEEL), str(dist / OFFLINE_WHEEL))
    run(tmp_path, KUBE_HA, "new", "local-development")
    # Install only the engine. `kube-ha up` would also build the machine image.
    run(tmp_path, PYTHON, "-m", "kube_ha.cli.toolchain", "tools", "--quiet", "pulumi")
    exports = run(tmp_path, KUBE_HA, "env")
    preview = "pulumi preview --non-interactive --policy-pack policy --stack local-development"
    # Pulumi must find the provider `local` although the virtual environment is not on PATH.
    exports += f"\nPATH={binary('pulumi').parent}:/usr/sbin:/usr/bin:/sbin:/bin"
    output = run(tmp_path, "sh", "-c", f"{exports}\npulumi stack init local-development >&2 && {preview}")
    assert "kube-ha:local:ControlPlane" in output
    assert "Policies:" in output


def test_messages_name_bin_kube_ha_only_in_a_clone(project: Path) -> None:
    script = "from kube_ha.toolchain.progress import console, print_error; print_error('run `sudo kube-ha up`');"
    script += " console.print('eval $(kube-ha env), then kube-ha down')"
    assert run(project, PYTHON, "-c", script) == (
        "error: run `sudo kube-ha up`\neval $(kube-ha env), then kube-ha down\n"
    )
    assert run(ROOT, sys.executable, "-c", script) == (
        "error: run `sudo bin/kube-ha up`\neval $(bin/kube-ha env), then kube-ha down\n"
    )


def test_git_url_installs_the_same_packages_and_is_pinned_for_upgrades(
    dist: Path, project: Path, tmp_path: Path
) -> None:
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
    url = f"git+file://{repository}@{run(ROOT, *git, 'rev-parse', 'HEAD').strip()}"
    install(tmp_path, f"git+file://{repository}")
    assert installed_modules(tmp_path) == installed_modules(project)
    run(tmp_path, KUBE_HA, "new", "dev-aws")
    assert (tmp_path / "requirements.txt").read_text().splitlines()[0] == f"kube-ha[aws] @ {url}"

    error = run_offline(tmp_path, tmp_path / "cache", "-m", "kube_ha.cli.toolchain", "tools", "runc")
    pip_command = shlex.split(error.partition("install kube-ha-offline: ")[2])
    assert pip_command[-1] == f"kube-ha-offline @ {url}#subdirectory=kube_ha/offline"
    run(tmp_path, *pip_command, "--no-deps")
    assert [name for name in wheel_files(dist / OFFLINE_WHEEL) if not (site_packages(tmp_path) / name).is_file()] == []
    run(tmp_path, PYTHON, "-c", "from kube_ha.toolchain import offline_package; offline_package.require('missing')")
