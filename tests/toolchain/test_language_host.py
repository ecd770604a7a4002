"""The Python language host, as the real engine sees it."""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import grpc
import pytest
import yaml
from google.protobuf import empty_pb2
from pulumi.runtime.proto import language_pb2_grpc

from kube_ha.offline.plugins.language_host.installation import installation
from kube_ha.offline.plugins.language_host.interpreter import InterpreterError, choose
from kube_ha.toolchain import environment
from kube_ha.waiting import comes_true

REPOSITORY = Path(__file__).parents[2]
PULUMI = shutil.which("pulumi")
VIRTUAL_ENVIRONMENT = Path(sys.prefix)
engine = [
    pytest.mark.engine,
    pytest.mark.skipif(PULUMI is None, reason='pulumi is not on PATH: eval "$(make -s env)"'),
]
our_host_only = pytest.mark.skipif(
    PULUMI is not None and not Path(PULUMI).resolve().with_name("pulumi-language-python").is_symlink(),
    reason="tests kube-ha's own language host, and this pulumi has the official one",
)

PROJECT = f"""
name: three-lines
runtime: {{name: python, options: {{virtualenv: {VIRTUAL_ENVIRONMENT}}}}}
config:
  greeting: hello
"""
PROGRAM = """
import pulumi
config = pulumi.Config()
pulumi.export("greeting", config.require("greeting"))
pulumi.export("token", config.require_secret("token"))
"""
PACK = """
from pulumi_policy import EnforcementLevel, PolicyPack, StackValidationPolicy

def refuse(args, report):
    report("this stack is refused")

policy = StackValidationPolicy(name="refuse", description="Refuses every stack.", validate=refuse)
PolicyPack("refuses", enforcement_level=EnforcementLevel.MANDATORY, policies=[policy])
"""
REPORTING_HOST = """\
#!{python}
# Reports the provider of an installed SDK, as the official language host does.
import runpy, sys
sys.path.insert(0, "{repository}")
from pulumi.runtime.proto import language_pb2, plugin_pb2
from kube_ha.offline.plugins.language_host.server import Host

unused = plugin_pb2.PackageDependency(name="unused", kind="resource", version="1.0.0", server="{url}")
Host.GetRequiredPackages = lambda *_: language_pb2.GetRequiredPackagesResponse(packages=[unused])
runpy.run_module("kube_ha.offline.plugins.language_host", run_name="__main__")
"""


class Project:
    """A Pulumi project in a folder, with a backend of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.env = {
            **os.environ,
            "PULUMI_BACKEND_URL": f"file://{folder}/state",
            "PULUMI_CONFIG_PASSPHRASE": "test",
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "true",
            "PULUMI_OPTION_SKIP_PLUGIN_PRE_INSTALL": "true",
            "PULUMI_SKIP_UPDATE_CHECK": "true",
            "PULUMI_STACK": "test",
        }

    @classmethod
    def begun(cls, folder: Path) -> "Project":
        """A new one with a stack and its configuration."""
        project = cls(folder)
        (folder / "state").mkdir()
        (folder / "Pulumi.yaml").write_text(PROJECT)
        project.program(PROGRAM)
        project.run("stack", "init", "test")
        project.run("config", "set", "--secret", "token", "hidden")
        return project

    def program(self, text: str) -> None:
        (self.folder / "__main__.py").write_text(text)

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        assert PULUMI is not None
        return subprocess.Popen(
            [PULUMI, *arguments, "--non-interactive"],
            cwd=self.folder,
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, *arguments: str, status: int = 0) -> str:
        with self.start(*arguments) as process:
            output, _ = process.communicate(timeout=120)
        assert (process.returncode == 0) == (status == 0), output
        return output


@pytest.fixture(scope="module")
def configured(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A project whose stack was never up."""
    return Project.begun(tmp_path_factory.mktemp("project")).folder


@pytest.fixture
def project(configured: Path, tmp_path: Path) -> Project:
    """A copy of it."""
    return Project(shutil.copytree(configured, tmp_path / "project"))


class TestEngine:
    """Needs the real engine."""

    pytestmark = engine

    def test_a_stack_exports_configuration_keeps_secrets_secret_and_goes(self, project: Project) -> None:
        assert "1 created" in project.run("up", "--yes", "--skip-preview")
        assert json.loads(project.run("stack", "output", "--json")) == {"greeting": "hello", "token": "[secret]"}
        shown = json.loads(project.run("stack", "output", "--json", "--show-secrets"))
        assert shown == {"greeting": "hello", "token": "hidden"}
        assert "hidden" not in "".join(path.read_text() for path in (project.folder / "state").rglob("*.json"))
        output = project.run("up", "--yes", "--skip-preview")
        assert "1 unchanged" in output
        assert "warning" not in output
        assert "1 unchanged" in project.run("refresh", "--yes", "--skip-preview")
        assert "1 deleted" in project.run("destroy", "--yes", "--skip-preview")

    def test_a_refused_setting_reaches_the_user_as_its_message_alone(self, project: Project) -> None:
        project.program(
            f"import sys\nsys.path.insert(0, {str(REPOSITORY)!r})\nfrom kube_ha.program import run\nrun()\n"
        )
        output = project.run("preview", status=1)
        assert "kube-ha:cloud: missing" in output
        assert "Traceback" not in output
        assert "unhandled" not in output

    def test_programs_run_through_pulumis_own_launcher(self, project: Project) -> None:
        project.program("import inspect\nprint(inspect.stack()[-1].filename)\n")
        assert "/pulumi-language-python-exec" in project.run("preview")

    def test_the_providers_of_installed_sdks_are_not_downloaded(self, project: Project, site, tmp_path: Path) -> None:
        host = tmp_path / "bin/pulumi-language-python"
        host.parent.mkdir()
        host.write_text(REPORTING_HOST.format(python=sys.executable, repository=REPOSITORY, url=site.start().url))
        host.chmod(0o755)
        project.env |= {
            "KUBE_HA_PYTHON_EXEC": f"{Path(PULUMI).resolve().parent}/pulumi-language-python-exec",
            "PATH": f"{host.parent}:{os.environ['PATH']}",
            "PULUMI_HOME": str(tmp_path / "home"),
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "false",
        }
        option = "PULUMI_OPTION_SKIP_PLUGIN_PRE_INSTALL"
        project.env[option] = environment.variables({}, tmp_path)[option]
        project.run("preview")
        assert site.requests == []
        del project.env[option]
        with project.start("preview") as control:
            control.communicate(timeout=120)
        assert "pulumi-resource-unused" in site.requests[0]

    def test_an_exception_reaches_the_user_with_the_programs_own_frames_only(self, project: Project) -> None:
        project.program('def inner():\n    return {}["absent"]\n\ninner()\n')
        output = project.run("up", "--yes", "--skip-preview", status=1)
        assert "Program failed with an unhandled exception" in output
        assert "KeyError: 'absent'" in output
        assert f'{project.folder}/__main__.py", line 2, in inner' in output
        assert "runpy" not in output
        assert "language_host" not in output

    def test_a_program_that_ends_itself_fails_the_run_with_its_status(self, project: Project) -> None:
        project.program("import sys\nsys.exit(3)\n")
        assert "non-zero exit code: 3" in project.run("preview", status=1)

    def test_what_runs_later_still_imports_from_the_programs_namespace_package(self, project: Project) -> None:
        # Pulumi's launcher takes the program's folder off sys.path when the program returns. kube_ha imports lazily.
        (project.folder / "package").mkdir()
        (project.folder / "package/later.py").write_text("VALUE = 'imported later'\n")
        project.program(
            "import pulumi, package\n"
            "def late(_):\n    from package import later\n    return later.VALUE\n"
            'pulumi.export("late", pulumi.Output.from_input(1).apply(late))\n'
        )
        project.run("up", "--yes", "--skip-preview")
        assert json.loads(project.run("stack", "output", "--json"))["late"] == "imported later"

    def test_a_policy_pack_that_is_violated_fails_the_preview(self, project: Project) -> None:
        pack = project.folder / "pack"
        pack.mkdir()
        options = f"runtime: {{name: python, options: {{virtualenv: {VIRTUAL_ENVIRONMENT}}}}}\n"
        (pack / "PulumiPolicy.yaml").write_text(options)
        (pack / "__main__.py").write_text(PACK)
        output = project.run("preview", "--policy-pack", str(pack), status=1)
        assert "this stack is refused" in output

    def test_about_names_the_projects_interpreter_and_what_is_installed(self, project: Project) -> None:
        about = json.loads(project.run("about", "--json"))
        assert about["runtime"]["executable"] == str(VIRTUAL_ENVIRONMENT / "bin/python")
        assert "pulumi-policy" in {dependency["name"].replace("_", "-") for dependency in about["dependencies"]}

    @our_host_only
    def test_a_missing_virtual_environment_is_named_with_the_command_that_makes_it(self, project: Project) -> None:
        (project.folder / "Pulumi.yaml").write_text(PROJECT.replace(str(VIRTUAL_ENVIRONMENT), "absent"))
        assert "run `pulumi install`" in project.run("preview", status=1)
        project.run("install", "--no-plugins")
        assert (project.folder / "absent/bin/python").exists()

    def test_an_interrupt_ends_a_hanging_program_at_once_and_the_next_up_works(self, project: Project) -> None:
        project.program("import time, pathlib\npathlib.Path('started').touch()\ntime.sleep(300)\n")
        with project.start("up", "--yes", "--skip-preview") as process:
            wait_for(project.folder / "started")
            process.send_signal(signal.SIGINT)
            output, _ = process.communicate(timeout=60)
        assert "Traceback" not in output
        project.program(PROGRAM)
        project.run("up", "--yes", "--skip-preview")

    @our_host_only
    def test_nothing_outlives_an_engine_that_was_killed(self, project: Project) -> None:
        project.program(
            "import os, pathlib, time\n"
            "pathlib.Path('pids').write_text(f'{os.getpid()} {os.getppid()}')\n"
            "pathlib.Path('started').touch()\n"
            "time.sleep(300)\n"
        )
        with project.start("up", "--yes", "--skip-preview") as process:
            wait_for(project.folder / "started")
            process.kill()
        pids = [int(pid) for pid in (project.folder / "pids").read_text().split()]
        assert comes_true(lambda: not any(Path(f"/proc/{pid}").exists() for pid in pids), 60, 0.1), pids


@pytest.fixture
def host() -> Iterator[tuple[subprocess.Popen[str], str]]:
    """A host whose engine is this test, and its address."""
    command = [sys.executable, "-m", "kube_ha.offline.plugins.language_host", "127.0.0.1:1"]
    with subprocess.Popen(command, cwd=REPOSITORY, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        yield process, f"127.0.0.1:{process.stdout.readline().strip()}"
        process.kill()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_the_host_ends_in_silence_when_it_is_told_to(
    host: tuple[subprocess.Popen[str], str], number: signal.Signals
) -> None:
    # The engine waits 5 s for each plugin that does not, and shows what it prints.
    process, _ = host
    process.send_signal(number)
    assert process.wait(timeout=30) == 0


def test_the_host_answers_cancel_and_ends(host: tuple[subprocess.Popen[str], str]) -> None:
    process, address = host
    with grpc.insecure_channel(address) as channel:
        language_pb2_grpc.LanguageRuntimeStub(channel).Cancel(empty_pb2.Empty())
    assert process.wait(timeout=30) == 0


def wait_for(path: Path) -> None:
    assert comes_true(path.exists, 60, 0.05), f"{path} never came"


def test_a_relative_virtual_environment_is_relative_to_the_projects_folder(tmp_path: Path) -> None:
    python = tmp_path / ".venv/bin/python"
    python.parent.mkdir(parents=True)
    python.touch()
    chosen = choose({"virtualenv": ".venv"}, str(tmp_path), {"PATH": "/usr/bin", "PYTHONHOME": "/elsewhere"})
    assert chosen.python == str(python)
    assert chosen.env == {"PATH": f"{python.parent}:/usr/bin", "VIRTUAL_ENV": str(tmp_path / ".venv")}


def test_a_virtual_environment_that_is_none_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InterpreterError, match=r"virtualenv is '\.venv', but .* has no bin/python"):
        choose({"virtualenv": ".venv"}, str(tmp_path), {})


def test_without_one_paths_python_runs_the_program(tmp_path: Path) -> None:
    (tmp_path / "python3").touch(mode=0o755)
    assert choose({}, "/", {"PATH": str(tmp_path)}).python == str(tmp_path / "python3")
    with pytest.raises(InterpreterError, match="no python3 or python on PATH"):
        choose({}, "/", {"PATH": str(tmp_path / "empty")})


def test_installing_makes_the_programs_environment_and_then_what_it_requires(tmp_path: Path) -> None:
    venv = [["/python3", "-m", "venv", str(tmp_path / ".venv")]]
    assert installation({"virtualenv": ".venv"}, str(tmp_path), str(tmp_path), "/python3") == venv
    (tmp_path / "requirements.txt").touch()
    *first, second = installation({"virtualenv": ".venv"}, str(tmp_path), str(tmp_path), "/python3")
    assert first == venv
    assert second[0] == str(tmp_path / ".venv/bin/python")
    assert second[-2:] == ["-r", "requirements.txt"]


def test_what_pulumi_install_gets_is_what_make_gets() -> None:
    required = (REPOSITORY / "requirements.txt").read_text()
    assert {"--require-hashes", "-r requirements.lock", "-r kube_ha/toolchain/uv.txt"} <= set(required.splitlines())
    assert "--require-hashes -r kube_ha/toolchain/uv.txt\n" in (REPOSITORY / "Makefile").read_text()


@pytest.mark.parametrize(
    "file",
    [
        "Pulumi.yaml",
        "policy/PulumiPolicy.yaml",
        "package/PulumiPlugin.yaml",
        "kube_ha/local/provider/PulumiPlugin.yaml",
    ],
)
def test_a_lock_file_of_uv_or_poetry_in_a_parent_folder_does_not_choose_the_toolchain(file: str) -> None:
    assert yaml.safe_load((REPOSITORY / file).read_text())["runtime"]["options"]["toolchain"] == "pip"
