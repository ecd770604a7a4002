"""Tests of the Python language host process and its choice of interpreter."""

import signal
import subprocess
import sys
import venv
from pathlib import Path

import grpc
import pytest
import yaml
from google.protobuf import empty_pb2
from pulumi.runtime.proto import language_pb2, language_pb2_grpc

from kube_ha.node.base.waiting import wait_until
from kube_ha.offline.plugins.language_host.installation import install_commands
from kube_ha.offline.plugins.language_host.interpreter import InterpreterError, select_interpreter
from tests.support.toolchain.language_host import REPOSITORY, configured, host, project, wait_for

__all__ = ["configured", "host", "project"]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_host_exits_cleanly_on_a_signal(host: tuple[subprocess.Popen[str], str], number: signal.Signals) -> None:
    # The engine waits 5 s for each plugin that does not exit, and shows the plugin's output.
    process, _ = host
    process.send_signal(number)
    assert process.wait(timeout=30) == 0


STUBBORN = """
import os, pathlib, signal, time
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda number, _: pathlib.Path(signal.Signals(number).name).touch())
print(os.getpid(), flush=True)
pathlib.Path("started").touch()
for _ in range(1200):
    time.sleep(0.1)
"""


@pytest.fixture
def runtime(host):
    with grpc.insecure_channel(host[1]) as channel:
        yield language_pb2_grpc.LanguageRuntimeStub(channel)


def stubborn_program(folder: Path, virtualenv: str = sys.prefix) -> language_pb2.ProgramInfo:
    folder.mkdir(exist_ok=True)
    (folder / "__main__.py").write_text(STUBBORN)
    options = {"virtualenv": virtualenv}
    return language_pb2.ProgramInfo(root_directory=str(folder), program_directory=str(folder), options=options)


def test_cancel_interrupts_only_the_program_and_a_closed_plugin_is_killed(runtime, tmp_path: Path) -> None:
    program, plugin = tmp_path / "program", tmp_path / "plugin"
    stream = runtime.RunPlugin(language_pb2.RunPluginRequest(info=stubborn_program(plugin), pwd=str(plugin)))
    plugin_process = Path(f"/proc/{int(next(stream).stdout)}")
    run = runtime.Run.future(language_pb2.RunRequest(info=stubborn_program(program), pwd=str(program)))
    wait_for(program / "started")

    runtime.Cancel(empty_pb2.Empty())
    assert run.result(timeout=60).error == "program exited with non-zero exit code: -1"
    assert plugin_process.exists()
    stream.cancel()
    assert wait_until(lambda: not plugin_process.exists(), 60, 0.05)
    assert list(tmp_path.glob("*/SIG*")) == [program / "SIGINT"]


def test_the_provider_of_every_installed_sdk_is_required(runtime, tmp_path: Path) -> None:
    response = runtime.GetRequiredPackages(language_pb2.GetRequiredPackagesRequest(info=stubborn_program(tmp_path)))
    names = {package.name for package in response.packages}
    assert {"aws", "azure-native", "gcp", "random", "tls"} <= names
    assert "policy" not in names


def test_an_environment_without_pip_is_refused(runtime, tmp_path: Path) -> None:
    venv.create(tmp_path / "bare", symlinks=True)
    with pytest.raises(grpc.RpcError, match="No module named pip"):
        runtime.GetRequiredPackages(language_pb2.GetRequiredPackagesRequest(info=stubborn_program(tmp_path, "bare")))


def test_relative_virtualenv_is_resolved_from_the_project_directory(tmp_path: Path) -> None:
    python = tmp_path / ".venv/bin/python"
    python.parent.mkdir(parents=True)
    python.touch()
    chosen = select_interpreter(
        {"virtualenv": ".venv"}, str(tmp_path), {"PATH": "/usr/bin", "PYTHONHOME": "/elsewhere"}
    )
    assert chosen.python == str(python)
    assert chosen.env == {"PATH": f"{python.parent}:/usr/bin", "VIRTUAL_ENV": str(tmp_path / ".venv")}


def test_virtualenv_without_python_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InterpreterError, match=r"virtualenv is '\.venv', but .* has no bin/python"):
        select_interpreter({"virtualenv": ".venv"}, str(tmp_path), {})


def test_python_on_path_is_used_without_a_virtualenv(tmp_path: Path) -> None:
    (tmp_path / "python3").touch(mode=0o755)
    assert select_interpreter({}, "/", {"PATH": str(tmp_path)}).python == str(tmp_path / "python3")
    with pytest.raises(InterpreterError, match="cannot find python3 or python on PATH"):
        select_interpreter({}, "/", {"PATH": str(tmp_path / "empty")})


def test_install_creates_the_virtualenv_and_then_installs_requirements(tmp_path: Path) -> None:
    upgrade = [str(tmp_path / ".venv/bin/python"), "-m", "pip", "install", "--upgrade", "pip", "setuptools", "wheel"]
    setup = [["/python3", "-m", "venv", str(tmp_path / ".venv")], upgrade]
    assert install_commands({"virtualenv": ".venv"}, str(tmp_path), str(tmp_path), "/python3") == setup
    (tmp_path / "requirements.txt").touch()
    *first, second = install_commands({"virtualenv": ".venv"}, str(tmp_path), str(tmp_path), "/python3")
    assert first == setup
    assert second[0] == str(tmp_path / ".venv/bin/python")
    assert second[-2:] == ["-r", "requirements.txt"]


def test_pulumi_install_and_make_use_the_same_requirements() -> None:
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
        "kube_ha/hosts/provider/PulumiPlugin.yaml",
    ],
)
def test_project_files_pin_pip_so_parent_lock_files_are_ignored(file: str) -> None:
    assert yaml.safe_load((REPOSITORY / file).read_text())["runtime"]["options"]["toolchain"] == "pip"
