"""Tests that a file in a folder of another user is reported as unreadable, and not as missing."""

import pytest

from kube_ha.control_plane.configuration import user_files
from kube_ha.hosts import ssh
from tests.support.permissions import without_access


def test_a_file_setting_names_the_missing_permission(tmp_path):
    (file := tmp_path / "audit.yaml").write_text("{}")
    with pytest.raises(ValueError, match="cannot be read: Permission denied"), without_access(tmp_path):
        user_files.read(str(file))


def test_the_ssh_configuration_names_the_missing_permission(tmp_path, monkeypatch):
    monkeypatch.setattr(ssh.shutil, "which", lambda name: name)
    (file := tmp_path / "config").write_text("")
    target = ssh.Target(name="a", destination="a", config_file=str(file))
    with pytest.raises(ssh.HostError, match="cannot be read: Permission denied"), without_access(tmp_path):
        ssh.Ssh(target)


@pytest.mark.parametrize("path", ["missing/config", "~no-such-user/config"])
def test_an_ssh_configuration_that_really_is_missing_is_reported_as_missing(path):
    with pytest.raises(ssh.HostError, match="config does not exist"):
        ssh.check_config_file(path)
