"""A rotation of the keys of service accounts and of Secrets, on a real API server that starts anew for each step."""

import base64
import http.client
import json
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kube_ha.cli import reencryption, tokens
from kube_ha.cli.engine import EngineError
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.node.agent.backup.throwaway import free_ports
from kube_ha.node.agent.base.kubectl import Kubectl as AgentKubectl
from kube_ha.node.kubernetes import encryption
from kube_ha.toolchain import cache
from tests.support import api_server
from tests.support.agent.processes import eventually
from tests.support.api_server import HOST
from tests.support.program.ca_rotation import step

pytestmark = pytest.mark.timeout(400)

SECRETS = {number: base64.b64encode(bytes([number]) * 32).decode() for number in (1, 2)}


class Cluster:
    """One etcd, and an API server for as long as a step lasts."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.etcd, self.peer, self.port = free_ports(3)
        self.accounts = {number: pair() for number in (1, 2)}
        self.kubectl = Kubectl(str(folder / "kubeconfig"))

    @contextmanager
    def at(self, number: int) -> Iterator[None]:
        """Serve with the keys of this step, as a master writes them."""
        settings = step(number)
        order = sorted(settings.trusted, key=lambda one: one != settings.signing)
        keys = {encryption.name(one): SECRETS[one] for one in order}
        (self.folder / "encryption.json").write_text(json.dumps(encryption.render(keys)))
        (self.folder / "sa.pub").write_text("".join(self.accounts[one][0] for one in order))
        (self.folder / "sa.key").write_text(self.accounts[settings.signing][1])
        command = api_server.api(self.folder, self.etcd, self.port)
        command = [part for part in command if "accounts.key" not in part]
        command += [
            f"--service-account-key-file={self.folder / 'sa.pub'}",
            f"--service-account-signing-key-file={self.folder / 'sa.key'}",
            f"--encryption-provider-config={self.folder / 'encryption.json'}",
        ]
        with api_server.process("api", command, self.folder) as server:
            ready = partial(api_server.answers, server, self.agents_kubectl)
            eventually(ready, f"the API server answers; see {self.folder / 'api.log'}")
            yield

    @property
    def agents_kubectl(self) -> AgentKubectl:
        file = self.folder / "kubeconfig"
        return AgentKubectl(cache.binary("kubectl"), file, f"https://{HOST}:{self.port}")

    def token(self) -> str:
        return self.kubectl.run("create", "token", "default").strip()

    def accepts(self, token: str) -> bool:
        """Whether the API server knows whose it is."""
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}}
        answer = self.kubectl.run("create", "--filename=-", "--output=json", typed=json.dumps(review))
        return bool(json.loads(answer)["status"].get("authenticated"))

    def stored(self) -> dict[str, str]:
        """Secret → name of the key that encrypted it, out of etcd."""
        endpoint = f"--endpoints=http://{HOST}:{self.etcd}"
        command = [str(cache.binary("etcdctl")), endpoint, "get", "/registry/secrets/", "--prefix", "--write-out=json"]
        found = json.loads(subprocess.run(command, check=True, capture_output=True).stdout).get("kvs", [])
        decoded = [(base64.b64decode(one["key"]).decode(), base64.b64decode(one["value"])) for one in found]
        return {key.rpartition("/")[2]: value.split(b":")[4].decode() for key, value in decoded}

    def published_for(self) -> str:
        """How long others may keep the published keys."""
        tls = ssl.create_default_context(cafile=str(self.folder / "ca.crt"))
        tls.load_cert_chain(self.folder / "admin.crt", self.folder / "admin.key")
        connection = http.client.HTTPSConnection(HOST, self.port, context=tls)
        connection.request("GET", "/openid/v1/jwks")
        answer = connection.getresponse()
        assert len(json.loads(answer.read())["keys"]) == 2
        connection.close()
        return str(answer.headers["Cache-Control"])


def pair() -> tuple[str, str]:
    """Public and private key."""
    key = ec.generate_private_key(ec.SECP256R1())
    public = key.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    private = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()
    )
    return public.decode(), private.decode()


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    made = Cluster(tmp_path)
    api_server.keys(tmp_path)
    administrator = {"client-certificate": str(tmp_path / "admin.crt"), "client-key": str(tmp_path / "admin.key")}
    document = api_server.kubeconfig(tmp_path, f"https://{HOST}:{made.port}", administrator)
    (tmp_path / "kubeconfig").write_text(json.dumps(document))
    with api_server.process("etcd", api_server.etcd(tmp_path, made.etcd, made.peer), tmp_path):
        yield made


def test_tokens_and_secrets_outlive_every_step_but_the_last(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    kubectl, names = cluster.kubectl, ("a", "b", "c")
    with cluster.at(0):
        for namespace in ("default", tokens.SYSTEM):
            # There is no controller manager that makes it.
            kubectl.run("create", "serviceaccount", "default", f"--namespace={namespace}")
        for name in names:
            kubectl.run("create", "secret", "generic", name, "--from-literal=word=open")
        old = cluster.token()
        annotations = {"kubernetes.io/service-account.name": "default"}
        kept = {"type": tokens.SECRET_TYPE, "metadata": {"name": "kept", "annotations": annotations}}
        kubectl.create({"apiVersion": "v1", "kind": "Secret", **kept, "stringData": {"token": old}})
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
        interrupted(kubectl, monkeypatch)
        assert set(cluster.stored().values()) == {"key1", "key2"}
        # What was written before is left as it is.
        reencryption.reencrypt_secrets(kubectl)
        assert cluster.stored() == dict.fromkeys((*names, "kept", "meanwhile"), "key2")
        reencryption.touch(kubectl, [("default", "deleted-meanwhile"), ("default", "a")])
    with cluster.at(3):
        assert {kubectl.run("get", "secret", name, "--output=jsonpath={.data.word}") for name in names} == {"b3Blbg=="}
        assert cluster.accepts(new)
        assert not cluster.accepts(old)


def interrupted(kubectl: Kubectl, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write the first page, and no more."""
    whole = reencryption.touch
    pages: list[object] = []

    def once(kubectl: Kubectl, page: list[reencryption.Name]) -> None:
        if pages:
            raise KeyboardInterrupt
        pages.append(page)
        whole(kubectl, page)

    with monkeypatch.context() as patch:
        patch.setattr(reencryption, "BATCH_SIZE", 2)
        patch.setattr(reencryption, "touch", once)
        with pytest.raises(KeyboardInterrupt):
            reencryption.reencrypt_secrets(kubectl)


def test_a_write_that_is_refused_is_named_and_the_old_key_stays(monkeypatch: pytest.MonkeyPatch) -> None:
    said = {"get": "shop paid Opaque 1 5d\n"}
    gone = 'Error from server (NotFound): secrets "x" not found'

    def run(_: Kubectl, verb: str, *__: str, typed: str | None = None) -> str:
        if verb in said:
            return said[verb]
        raise RefusedError(f"kubectl: {gone}\nError from server: admission webhook denied the request")

    monkeypatch.setattr(Kubectl, "run", run)
    monkeypatch.setattr(reencryption, "RETRY_SECONDS", -1)
    with pytest.raises(EngineError, match=r"Secret .* new key.*: Error from server: admission .* old key stays"):
        reencryption.reencrypt_secrets(Kubectl("none"))
