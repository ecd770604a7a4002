"""`kube-ha kubeconfig --user` against a real API server, and a controller manager that only signs certificates."""

import base64
import json
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509

from kube_ha.cli.access import kubeconfig, user_access
from kube_ha.cli.commands import access, running
from kube_ha.operations.base.kubectl import Kubectl, kubectl_for
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.cache import binary
from tests.support import api_server
from tests.support.cli.engines import DeployedEngine


@pytest.fixture(scope="module")
def api(private_api):
    return private_api


@pytest.fixture
def run(api, monkeypatch, capsys):
    """A function that runs the command, and returns its exit status and output."""
    file = api.folder / "kubeconfig"
    monkeypatch.setattr(access, "open_cluster", lambda *_, **__: DeployedEngine())
    monkeypatch.setattr(kubeconfig, "admin_kubeconfig", lambda _: file.read_text())
    monkeypatch.setattr(user_access, "admin_kubectl", lambda _: nullcontext(Kubectl(str(file))))
    return lambda *words: (running.run(["kubeconfig", "--stack=s", *words], prepare=False), capsys.readouterr())


@pytest.fixture
def signer(api):
    folder = api.folder
    command = [
        str(binary("kube-controller-manager")), f"--kubeconfig={folder / 'kubeconfig'}", "--leader-elect=false",
        "--secure-port=0", "--controllers=certificatesigningrequest-signing-controller",
        f"--cluster-signing-cert-file={folder / 'ca.crt'}", f"--cluster-signing-key-file={folder / 'ca.key'}",
    ]  # fmt: skip
    with api_server.process("signer", command, folder):
        yield


def test_without_a_controller_manager_no_request_stays_behind(run, api, monkeypatch):
    monkeypatch.setattr(user_access, "SIGNING_SECONDS", 0)
    status, output = run("--user=ada")
    assert (status, output.out) == (1, "")
    assert "did not sign" in output.err
    assert api.kubectl.items("certificatesigningrequests") == []


@pytest.mark.usefixtures("signer")
@pytest.mark.parametrize("user", ["ada@example.com", "Zoë, O=system:masters"])
def test_the_person_has_their_own_name_groups_and_lifetime(run, api, user):
    status, output = run("--user", user, "--group=on call", "--group=readers", "--duration=2h")
    assert status == 0, output.err
    certificate = json.loads(output.out)["users"][0]["user"]["client-certificate-data"]
    left = x509.load_pem_x509_certificate(base64.b64decode(certificate)).not_valid_after_utc - datetime.now(UTC)
    assert timedelta(minutes=110) < left <= timedelta(hours=2)
    with kubectl_for(output.out) as kubectl:
        identity = json.loads(kubectl.run("auth", "whoami", "--output=json"))["status"]["userInfo"]
        assert (identity["username"], set(identity["groups"])) == (user, {"on call", "readers", "system:authenticated"})
        with pytest.raises(RefusedError, match="Forbidden"):
            kubectl.get("secrets")


@pytest.mark.parametrize(
    ("words", "error"),
    [
        (["--group=readers"], "need --user"),
        (["--user="], "--user ''"),
        (["--user=a\nb"], "printable"),
        (["--user=system:node:master-1"], "reserves"),
        (["--user=ada", "--group=system:masters"], "kubeadm:cluster-admins"),
        (["--user=ada", "--duration=8"], "such as 30m"),
        (["--user=ada", "--duration=9m"], "between 10m and 7d"),
        (["--user=ada", "--duration=8d"], "between 10m and 7d"),
    ],
)
def test_invalid_options_print_no_kubeconfig(run, words, error):
    status, output = run(*words)
    assert (status, output.out) == (2, "")
    assert error in output.err
