"""Tests of the environment variables that the toolchain exports."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.toolchain import environment
from kube_ha.toolchain.tools import install_method


@given(st.text(st.characters(codec="utf-8", exclude_characters="\0"), max_size=40))
def test_any_exported_value_survives_shell_quoting(value: str) -> None:
    script = environment.exports({"VALUE": value}) + '\nprintf "%s" "$VALUE"'
    assert subprocess.run(["sh", "-c", script], capture_output=True, check=True).stdout == value.encode()


def test_the_environment_is_printed_for_eval() -> None:
    path = {"PATH": os.environ["PATH"]}
    text = environment.exports(environment.variables(path, Path.cwd()))
    assert all(line.startswith("export ") for line in text.splitlines())
    result = subprocess.run(
        ["sh", "-euc", text + '\necho "$PULUMI_BACKEND_URL"'], capture_output=True, text=True, check=True
    )
    assert result.stdout.strip().endswith("/.state")


def test_uv_trusts_system_cas_unless_the_user_overrides_it(monkeypatch: pytest.MonkeyPatch) -> None:
    command = [sys.executable, "-m", "uv", "pip", "list", "--show-settings"]
    monkeypatch.delenv("UV_SYSTEM_CERTS", raising=False)
    assert "stores: System," in install_method.run(command)
    monkeypatch.setenv("UV_SYSTEM_CERTS", "false")
    assert "stores: Bundled," in install_method.run(command)
