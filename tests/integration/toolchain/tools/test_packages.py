"""Install Debian packages beside the user's own software. Scripts replace apt-get and systemctl."""

import os
from dataclasses import replace

import pytest

from kube_ha.toolchain.tools import packages, versions
from kube_ha.toolchain.tools.install import Installer


@pytest.mark.parametrize("has_service", [True, False])
def test_nginx_gets_its_stream_module_and_only_a_new_service_is_disabled(tmp_path, monkeypatch, has_service):
    module, log, nginx = tmp_path / "stream.so", tmp_path / "log", versions.tool("nginx")
    scripts = {
        "nginx": "",
        "apt-get": f'[ "$1" != install ] || : > {module}',
        "systemctl": f'[ "$1" != cat ] || exit {int(not has_service)}',
    }
    for name, script in scripts.items():
        (tmp_path / name).write_text(f'#!/bin/sh\necho "$*" >> {log}\n{script}\n')
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(packages, "SYSTEMD_RUNS", tmp_path)
    (package,) = nginx.install_methods
    tool = replace(nginx, install_methods=(replace(package, files=tuple(str(module) for _ in package.files)),))

    assert Installer().install(tool).new
    assert "libnginx-mod-stream" in log.read_text()
    assert ("disable nginx.service" in log.read_text()) is not has_service
    assert not Installer().install(tool).new
