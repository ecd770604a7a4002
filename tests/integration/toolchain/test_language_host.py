"""The Python language host, as the real engine sees it."""

import signal
import subprocess
from pathlib import Path

import grpc
import pytest
import yaml
from google.protobuf import empty_pb2
from pulumi.runtime.proto import language_pb2_grpc

from kube_ha.offline.plugins.language_host.installation import install_commands
from kube_ha.offline.plugins.language_host.interpreter import InterpreterError, select_interpreter
from tests.support.toolchain.language_host import REPOSITORY, configured, host, project

__all__ = ["configured", "host", "project"]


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


def test_a_relative_virtual_environment_is_relative_to_the_projects_folder(tmp_path: Path) -> None:
    python = tmp_path / ".venv/bin/python"
    python.parent.mkdir(parents=True)
    python.touch()
    chosen = select_interpreter(
        {"virtualenv": ".venv"}, str(tmp_path), {"PATH": "/usr/bin", "PYTHONHOME": "/elsewhere"}
    )
    assert chosen.python == str(python)
    assert chosen.env == {"PATH": f"{python.parent}:/usr/bin", "VIRTUAL_ENV": str(tmp_path / ".venv")}


def test_a_virtual_environment_that_is_none_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InterpreterError, match=r"virtualenv is '\.venv', but .* has no bin/python"):
        select_interpreter({"virtualenv": ".venv"}, str(tmp_path), {})


def test_without_one_paths_python_runs_the_program(tmp_path: Path) -> None:
    (tmp_path / "python3").touch(mode=0o755)
    assert select_interpreter({}, "/", {"PATH": str(tmp_path)}).python == str(tmp_path / "python3")
    with pytest.raises(InterpreterError, match="no python3 or python on PATH"):
        select_interpreter({}, "/", {"PATH": str(tmp_path / "empty")})


def test_installing_makes_the_programs_environment_and_then_what_it_requires(tmp_path: Path) -> None:
    venv = [["/python3", "-m", "venv", str(tmp_path / ".venv")]]
    assert install_commands({"virtualenv": ".venv"}, str(tmp_path), str(tmp_path), "/python3") == venv
    (tmp_path / "requirements.txt").touch()
    *first, second = install_commands({"virtualenv": ".venv"}, str(tmp_path), str(tmp_path), "/python3")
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
