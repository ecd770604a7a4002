"""Commands import and start only what they need. These tests count modules and processes, and judge no time."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[4]
OBSERVED = """
import atexit, json, runpy, sys
started, report = [], sys.argv.pop(1)

def refuse(event, values):
    if event in ("subprocess.Popen", "socket.getaddrinfo", "socket.connect"):
        started.append(str(values))
        sys.exit(event)

sys.addaudithook(refuse)
atexit.register(lambda: open(report, "w").write(json.dumps([list(sys.modules), started])))
runpy.run_module("kube_ha", run_name="__main__")
"""


def observe(folder: Path, *words: str, **variables: str):
    """Run `kube-ha` in a copy of the clone. Return the result, the imported modules and the
    attempts to start a process or to connect.
    """
    env = {
        **os.environ,
        "XDG_CACHE_HOME": str(folder / "cache"),
        "KUBE_HA_LOCAL_ROOT": str(folder / "cloud"),
        "KUBE_HA_OFFLINE": "1",
        "PULUMI_BACKEND_URL": "",
        **variables,
    }
    command = [sys.executable, "-c", OBSERVED, str(folder / "report"), *words]
    result = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)
    modules, started = json.loads((folder / "report").read_text())
    return result, set(modules), started


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    (tmp_path / "kube_ha").symlink_to(ROOT / "kube_ha")
    shutil.copy(ROOT / "Pulumi.yaml", tmp_path)
    (tmp_path / "stacks").mkdir()
    shutil.copy(ROOT / "stacks/Pulumi.local.yaml", tmp_path / "stacks")
    return tmp_path


@pytest.mark.parametrize("words", [["--help"], ["status", "--help"]])
def test_help_is_rendered_once_for_each_terminal(clone: Path, words: list[str]) -> None:
    wide, _, _ = observe(clone, *words, COLUMNS="120")
    first, modules, _ = observe(clone, *words, COLUMNS="70")
    assert first.stdout != wide.stdout
    assert "cyclopts" in modules
    second, modules, started = observe(clone, *words, COLUMNS="70")
    assert (second.stdout, second.returncode, started) == (first.stdout, 0, [])
    assert not modules & {"cyclopts", "rich", "pydantic", "yaml"}
    assert observe(clone, *words, "--help", COLUMNS="70")[0].stdout == first.stdout


@pytest.mark.parametrize(
    ("command", "setting", "message"),
    [
        ("preview", "kube-ha:master: 3", "kube-ha:master: "),
        ("up", "kube-ha:apiServer: {extraArgs: {event-tl: 2h}}", "event-ttl"),
    ],
)
def test_mistyped_setting_is_refused_without_a_process(clone: Path, command: str, setting: str, message: str) -> None:
    (clone / "stacks/Pulumi.local.yaml").write_text(
        f"config:\n  kube-ha:cloud: local\n  kube-ha:scenario: production\n  {setting}\n"
    )
    result, modules, started = observe(clone, command)
    assert (result.returncode, started) == (1, [])
    target = "target: stack local, cloud local\n" if command == "up" else ""
    assert result.stderr.startswith(f"{target}error: stack local:\nkube-ha:")
    assert message in result.stderr
    assert not modules & {"pulumi", "grpc", "cryptography", "rich", "kube_ha.toolchain.downloads.fetcher"}


@pytest.mark.parametrize(
    ("needed", "unneeded"),
    [
        (
            ("cli.base.component_engine", "cli.clouds.local.commands", "cli.status.show"),
            ("pulumi", "kube_ha.toolchain.tools.install"),
        ),
        (("policy.catalogue",), ("pydantic",)),
    ],
    ids=("status", "policies"),
)
def test_slow_modules_are_not_imported(needed: tuple[str, ...], unneeded: tuple[str, ...]) -> None:
    command = [sys.executable, "-c", f"import sys, kube_ha.{', kube_ha.'.join(needed)}; print(*sys.modules)"]
    modules = set(subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split())
    assert not modules & {*unneeded, "cryptography", "kube_ha.settings.stack"}


@pytest.mark.parametrize(
    "plugin", ["local.provider.provider", "hosts.provider.server", "offline.plugins.mock_provider"]
)
def test_plugin_starts_without_the_sdk(plugin: str) -> None:
    script = f"from kube_ha import startup; startup.import_protocol_only(); import sys, kube_ha.{plugin}"
    command = [sys.executable, "-c", f"{script}; print(*sys.modules)"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    assert "pulumi.resource" not in result.stdout.split()


def test_launcher_starts_make_only_for_an_outdated_environment(tmp_path: Path) -> None:
    for name in (
        "Makefile",
        "bin/kube-ha",
        "requirements.lock",
        "requirements-dev.lock",
        "kube_ha/compat/old_names.py",
    ):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    pip = tmp_path / ".venv/lib/python3.15/site-packages/pip/__init__.py"
    pip.parent.mkdir(parents=True)
    pip.touch()
    for name, script in ((".venv/bin/python", "echo Python 3.15.1"), ("fake/make", "echo make >&2")):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)

    def starts_make(command: str) -> bool:
        env = {**os.environ, "PATH": f"{tmp_path / 'fake'}:{os.environ['PATH']}"}
        return (
            b"make"
            in subprocess.run([tmp_path / "bin/kube-ha", command], env=env, capture_output=True, check=True).stderr
        )

    def write_stamp(variable: str) -> None:
        rule = f"stamp:\n\ttouch $({variable})\n"
        subprocess.run(
            ["make", "-s", "-f", "Makefile", "-f", "-", "stamp"], cwd=tmp_path, input=rule.encode(), check=True
        )

    assert starts_make("status")
    write_stamp("SYNCED")
    assert (starts_make("status"), starts_make("bench")) == (False, True)
    write_stamp("DEVELOP")
    assert not starts_make("bench")
    pip.unlink()
    assert starts_make("status")
    pip.touch()
    (tmp_path / "requirements.lock").write_text("changed")
    assert starts_make("status")
