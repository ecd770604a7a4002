"""Tests of the rotation of service account keys and Secret encryption keys, with a real API server."""

import base64
import http.client
import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.base import cluster_ca
from kube_ha.node.keys import encryption
from kube_ha.node.kubernetes.api.kubectl import Kubectl as AgentKubectl
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.keys import reencryption, tokens
from kube_ha.toolchain import cache
from tests.support import api_server
from tests.support.agent.processes import eventually
from tests.support.api_server import HOST
from tests.support.program.ca_rotation import step

pytestmark = pytest.mark.timeout(400)

SECRETS = {number: base64.b64encode(bytes([number]) * 32).decode() for number in (1, 2)}


class Cluster:
    """One etcd member, and an API server that is restarted for each rotation step."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.etcd, self.peer, self.port = free_ports(3)
        self.accounts = {number: new_key_pair() for number in (1, 2)}
        self.kubectl = Kubectl(str(folder / "kubeconfig"))

    @contextmanager
    def at(self, number: int) -> Iterator[None]:
        """Run the API server with the keys that a control plane node writes at this rotation step."""
        settings = step(number)
        order = sorted(settings.trusted, key=lambda generation: generation != settings.signing)
        keys = {encryption.name(generation): SECRETS[generation] for generation in order}
        (self.folder / "encryption.json").write_text(json.dumps(encryption.render(keys)))
        (self.folder / "sa.pub").write_text("".join(self.accounts[generation][0] for generation in order))
        (self.folder / "sa.key").write_text(self.accounts[settings.signing][1])
        command = api_server.api_server_command(self.folder, self.etcd, self.port)
        command = [part for part in command if "accounts.key" not in part]
        command += [
            f"--service-account-key-file={self.folder / 'sa.pub'}",
            f"--service-account-signing-key-file={self.folder / 'sa.key'}",
            f"--encryption-provider-config={self.folder / 'encryption.json'}",
        ]
        with api_server.process("api", command, self.folder) as server:
            ready = partial(api_server.is_ready, server, self.agents_kubectl)
            eventually(ready, f"the API server answers; see {self.folder / 'api.log'}")
            yield

    @property
    def agents_kubectl(self) -> AgentKubectl:
        file, tls = self.folder / "kubeconfig", partial(api_server.admin_tls, self.folder)
        return AgentKubectl(cache.binary("kubectl"), file, f"https://{HOST}:{self.port}", tls=tls)

    def token(self) -> str:
        return self.kubectl.run("create", "token", "default").strip()

    def accepts(self, token: str) -> bool:
        """Return whether the API server authenticates the token."""
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}}
        answer = self.kubectl.run("create", "--filename=-", "--output=json", typed=json.dumps(review))
        return bool(json.loads(answer)["status"].get("authenticated"))

    def stored(self) -> dict[str, str]:
        """Return the name of each Secret's encryption key, as stored in etcd."""
        endpoint = f"--endpoints=http://{HOST}:{self.etcd}"
        command = [str(cache.binary("etcdctl")), endpoint, "get", "/registry/secrets/", "--prefix", "--write-out=json"]
        entries = json.loads(subprocess.run(command, check=True, capture_output=True).stdout).get("kvs", [])
        decoded = [(base64.b64decode(entry["key"]).decode(), base64.b64decode(entry["value"])) for entry in entries]
        return {key.rpartition("/")[2]: value.split(b":")[4].decode() for key, value in decoded}

    def published_for(self) -> str:
        """Check that two public keys are published, and return their Cache-Control header."""
        tls = cluster_ca.tls_context(self.folder / "ca.crt")
        tls.load_cert_chain(self.folder / "admin.crt", self.folder / "admin.key")
        connection = http.client.HTTPSConnection(HOST, self.port, context=tls)
        connection.request("GET", "/openid/v1/jwks")
        answer = connection.getresponse()
        assert len(json.loads(answer.read())["keys"]) == 2
        connection.close()
        return str(answer.headers["Cache-Control"])


def new_key_pair() -> tuple[str, str]:
    """Return a new public key and private key in PEM format."""
    key = ec.generate_private_key(ec.SECP256R1())
    public = key.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    private = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()
    )
    return public.decode(), private.decode()


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    cluster = Cluster(tmp_path)
    api_server.write_keys(tmp_path)
    administrator = {"client-certificate": str(tmp_path / "admin.crt"), "client-key": str(tmp_path / "admin.key")}
    document = api_server.kubeconfig(tmp_path, f"https://{HOST}:{cluster.port}", administrator)
    (tmp_path / "kubeconfig").write_text(json.dumps(document))
    with api_server.process("etcd", api_server.etcd_command(tmp_path, cluster.etcd, cluster.peer), tmp_path):
        yield cluster


def test_secrets_survive_rotation_and_old_tokens_end_at_the_last_step(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    kubectl, names = cluster.kubectl, ("a", "b", "c")
    with cluster.at(0):
        for namespace in ("default", tokens.SYSTEM):
            # No controller manager runs, so nothing else creates this account.
            kubectl.run("create", "serviceaccount", "default", f"--namespace={namespace}")
        for name in names:
            kubectl.run("create", "secret", "generic", name, "--from-literal=word=open")
        old = cluster.token()
        annotations = {"kubernetes.io/service-account.name": "default"}
        token_secret = {"type": tokens.SECRET_TYPE, "metadata": {"name": "kept", "annotations": annotations}}
        kubectl.create({"apiVersion": "v1", "kind": "Secret", **token_secret, "stringData": {"token": old}})
        assert tokens.secrets_with_old_tokens(kubectl) == []
    with cluster.at(1):
        assert cluster.accepts(old)
        assert cluster.published_for() == "public, max-age=3600"
        assert tokens.TOKEN_LIFETIME.total_seconds() > 3600
        kubectl.run("create", "secret", "generic", "meanwhile")
    assert set(cluster.stored().values()) == {"key1"}
    with cluster.at(2):
        new = cluster.token()
        assert cluster.accepts(old)
        assert tokens.signing_key_id(old) != tokens.signing_key_id(new)
        assert tokens.secrets_with_old_tokens(kubectl) == ["default/kept"]
        interrupt_reencryption(kubectl, monkeypatch)
        assert set(cluster.stored().values()) == {"key1", "key2"}
        # A second run completes the interrupted run.
        reencryption.reencrypt_secrets(kubectl)
        assert cluster.stored() == dict.fromkeys((*names, "kept", "meanwhile"), "key2")
        reencryption.touch(kubectl, [("default", "deleted-meanwhile"), ("default", "a")])
    with cluster.at(3):
        assert {kubectl.run("get", "secret", name, "--output=jsonpath={.data.word}") for name in names} == {"b3Blbg=="}
        assert cluster.accepts(new)
        assert not cluster.accepts(old)


def interrupt_reencryption(kubectl: Kubectl, monkeypatch: pytest.MonkeyPatch) -> None:
    """Re-encrypt the first batch of Secrets, then interrupt the run."""
    real_touch = reencryption.touch
    pages: list[object] = []

    def once(kubectl: Kubectl, page: list[reencryption.Name]) -> None:
        if pages:
            raise KeyboardInterrupt
        pages.append(page)
        real_touch(kubectl, page)

    with monkeypatch.context() as patch:
        patch.setattr(reencryption, "BATCH_SIZE", 2)
        patch.setattr(reencryption, "touch", once)
        with pytest.raises(KeyboardInterrupt):
            reencryption.reencrypt_secrets(kubectl)


def test_rejected_secret_write_is_reported_and_the_old_key_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    outputs = {"get": "shop paid Opaque 1 5d\n"}
    not_found = 'Error from server (NotFound): secrets "x" not found'

    def run(_: Kubectl, verb: str, *__: str, typed: str | None = None) -> str:
        if verb in outputs:
            return outputs[verb]
        raise RefusedError(f"kubectl: {not_found}\nError from server: admission webhook denied the request")

    monkeypatch.setattr(Kubectl, "run", run)
    monkeypatch.setattr(reencryption, "RETRY_SECONDS", -1)
    with pytest.raises(
        RefusedError, match=r"re-encrypt all Secrets .*: Error from server: admission .* old key is still active"
    ):
        reencryption.reencrypt_secrets(Kubectl("none"))
