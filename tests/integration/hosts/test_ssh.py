"""The options that OpenSSH's client ends up with, and the scripts that run on hosts."""

import subprocess
import time

import pytest

from kube_ha.hosts import facts, install, ssh
from kube_ha.hosts.ssh import HostKeyError, Target


def effective(tmp_path, own_config, **settings):
    (tmp_path / "own config").write_text(own_config)
    target = Target(name="a", config_file=str(tmp_path / "own config"), **settings)
    (tmp_path / "config").write_text(ssh.configuration(target, tmp_path))
    output = subprocess.run(["ssh", "-G", *ssh.arguments(target, tmp_path)], capture_output=True, text=True, check=True)
    return dict(line.split(" ", 1) for line in output.stdout.splitlines())


def test_the_users_configuration_applies_but_cannot_turn_off_host_key_checks(tmp_path):
    own = (
        "Host a\n HostName a.example.com\n ProxyJump bastion\n Ciphers aes256-ctr\nHost *\n StrictHostKeyChecking no\n"
    )
    options = effective(tmp_path, own, destination="a")
    assert [options[name] for name in ("hostname", "proxyjump", "ciphers")] == [
        "a.example.com",
        "bastion",
        "aes256-ctr",
    ]
    assert [options[name] for name in ("stricthostkeychecking", "batchmode")] == ["true", "yes"]


def test_a_pinned_key_is_the_only_key_even_if_new_keys_are_accepted(tmp_path):
    settings = {"destination": "admin@192.0.2.1:2222", "user": "other", "accept_new_host_keys": True}
    assert effective(tmp_path, "", **settings)["stricthostkeychecking"] == "accept-new"
    options = effective(tmp_path, "", **settings, host_key="ssh-ed25519 AAAA")
    assert [options[name] for name in ("user", "port", "stricthostkeychecking")] == ["admin", "2222", "true"]
    assert (options["userknownhostsfile"], options["globalknownhostsfile"]) == (f"{tmp_path}/known_hosts", "/dev/null")


@pytest.mark.parametrize(
    ("output", "fix"),
    [
        (
            "@ REMOTE HOST IDENTIFICATION HAS CHANGED! @\n  ssh-keygen -f k -R a\nHost key verification failed.",
            "run `ssh-keygen -f k -R a`",
        ),
        ("Host key verification failed.", "compare the fingerprint"),
    ],
)
def test_a_host_key_error_names_the_fix(output, fix):
    error = ssh.connection_error(Target(name="a", destination="a"), output)
    assert isinstance(error, HostKeyError)
    assert fix in str(error)


@pytest.mark.skipif(not facts.Path("/proc/meminfo").exists(), reason="hosts run Linux")
def test_only_folders_with_content_count_as_used(tmp_path):
    for folder in ("empty", "mounted/lost+found", "used/pki"):
        (tmp_path / folder).mkdir(parents=True)
    paths = [tmp_path / name for name in ("absent", "empty", "mounted", "used")]
    output = subprocess.run(["sh", facts.SCRIPT, "", *paths], capture_output=True, text=True, check=True).stdout
    assert facts.Facts.parse(output, 0, time.time()).used_paths == [str(tmp_path / "used")]


def test_a_users_text_stays_text_in_a_script():
    text = '{"label": "$(reboot) `reboot` \\\\ \' END_OF_KUBE_HA_FILE"}'
    assert subprocess.check_output(["sh", "-c", install.here_document(text)], text=True) == f"{text}\n"
