"""The real programs accept each generated configuration file that the preview accepts.

KUBE_HA_CASES sets the number of accepted files of each kind.
"""

import json
import os
import random
import subprocess
from itertools import count, islice

import pytest

from kube_ha.control_plane import machine_document
from kube_ha.control_plane.configuration.build import build
from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.configuration import FILES
from kube_ha.node.kubernetes import authentication, host_configuration
from kube_ha.settings.stack import SettingsError, load
from kube_ha.toolchain import cache
from tests.support.api_server import api_server_command, etcd_command, kubeconfig, process, write_keys
from tests.support.program.mutations import VALID, WEBHOOK, mutate

CASES = int(os.environ.get("KUBE_HA_CASES", "8"))
API_FILES = [name for name in VALID if name.startswith("apiServer.")]
PAST_VALIDATION = "mutating admission controller(s) successfully"
"""The API server logs this after it has loaded all its configuration files."""

pytestmark = pytest.mark.timeout(120 + 20 * CASES)


def settings_with(values):
    config = {"cloud": "local", "scenario": "development"}
    for setting, value in values.items():
        group, _, name = setting.partition(".")
        config[group] = {**config.get(group, {}), name: value} if name else value
    if f"{FILES}/hook" in json.dumps(values):
        config["files"] = [{"name": "hook", "content": json.dumps(WEBHOOK)}]
    return load({f"kube-ha:{key}": v if isinstance(v, str) else json.dumps(v) for key, v in config.items()})


def accepted(setting, valid):
    """Yield the valid value, and then each different mutation of it that the preview accepts."""
    generator, seen = random.Random(setting), [valid]  # noqa: S311
    yield valid
    for attempt in count():
        value = mutate(valid if attempt < 100 else generator.choice(seen) or valid, generator)
        try:
            build(settings_with({setting: value}))
        except SettingsError:
            continue
        if value not in seen or attempt > 5000:
            seen.append(value)
            yield value


def binary(name):
    try:
        return cache.binary(name)
    except cache.MissingToolError as error:
        pytest.skip(str(error))


def file_flags(component, folder):
    for name, content in component.files.items():
        (folder / name).write_text(content.replace(FILES, str(folder)).replace("/etc/kubernetes", str(folder)))
    return [f"--{name}={values[0].replace(FILES, str(folder))}" for name, values in component.flags.items()]


def api_server_error(folder, flags):
    binary("kube-apiserver")
    client, peer, port = free_ports(3)
    command = api_server_command(folder, client, port)
    if any("authorization-config" in flag for flag in flags):
        command.remove("--authorization-mode=RBAC")
    with (
        process("etcd", etcd_command(folder / str(client), client, peer), folder),
        subprocess.Popen([*command, *flags], stderr=subprocess.PIPE, text=True) as server,
    ):
        line = ""
        for line in server.stderr:
            if PAST_VALIDATION in line:
                server.kill()
                return ""
        return line or "no output"


@pytest.fixture
def folder(tmp_path):
    write_keys(tmp_path)
    return tmp_path


def test_api_server_accepts_its_files(folder):
    for documents in islice(zip(*(accepted(name, VALID[name]) for name in API_FILES), strict=True), CASES):
        component = build(settings_with(dict(zip(API_FILES, documents, strict=True)))).control_plane.components
        assert api_server_error(folder, file_flags(component["kube-apiserver"], folder)) == "", documents


def test_api_server_accepts_the_oidc_settings(folder):
    def error(oidc):
        (folder / "oidc").write_text(json.dumps(authentication.render(oidc)))
        return api_server_error(folder, [f"--authentication-config={folder / 'oidc'}"])

    valid = {"issuerUrl": "https://127.0.0.1:9/a", "clientId": "c", "usernameClaim": "email", "groupsClaim": "g"}
    for value in islice(accepted("authentication.oidc", valid), CASES):
        oidc = machine_document.oidc(settings_with({"authentication.oidc": value}))
        assert error(oidc) == "", value
    assert "must not contain a query" in error(oidc.model_copy(update={"issuer_url": "https://127.0.0.1:9/?p=signin"}))


def test_scheduler_accepts_its_file(folder):
    (folder / "scheduler.conf").write_text(json.dumps(kubeconfig(folder, "https://127.0.0.1:9", {"token": "t"})))
    for value in islice(accepted("scheduler.config", VALID["scheduler.config"]), CASES):
        component = build(settings_with({"scheduler.config": value})).control_plane.components["kube-scheduler"]
        flags = [*file_flags(component, folder), "--secure-port=0", f"--write-config-to={folder / 'out'}"]
        result = subprocess.run([binary("kube-scheduler"), *flags], capture_output=True, text=True, check=False)
        assert result.returncode == 0, (value, result.stderr[-500:])


def test_kubelet_accepts_its_file(folder):
    for value in islice(accepted("kubelet", VALID["kubelet"]), CASES):
        files = build(settings_with({"kubelet": value})).worker_files
        (folder / "kubelet").write_text(files[host_configuration.KUBELET_SETTINGS])
        # This flag makes the kubelet exit after its validation, before it changes anything on the host.
        flags = [f"--config={folder / 'kubelet'}", f"--root-dir={folder}", "--exit-on-lock-contention"]
        flags.append("--fail-cgroupv1=false")
        result = subprocess.run([binary("kubelet"), *flags], capture_output=True, text=True, check=False)
        assert "no lock file specified" in result.stderr, (value, result.stderr[-500:])
