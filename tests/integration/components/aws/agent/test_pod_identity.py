"""Tests of IAM roles for service accounts, which the API server injects without a webhook."""

import json
import re
from base64 import urlsafe_b64decode
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

import boto3
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.hashes import SHA256

from kube_ha.control_plane import issuer_documents
from kube_ha.node.addons import pod_identity
from kube_ha.node.addons.installation import apply_objects
from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.base.machine import Role
from kube_ha.node.kubernetes import kubeadm
from kube_ha.node.kubernetes.api.kubectl import Kubectl
from kube_ha.toolchain import cache
from tests.emulation.providers.aws.connection import Aws
from tests.support import api_server
from tests.support.agent.processes import eventually
from tests.support.api_server import ApiServer
from tests.support.aws.agent.world import without_add_ons
from tests.support.aws.published.policies import grammar
from tests.support.rendering.fixtures import MASTERS, document, with_kubernetes

OFF = without_add_ons(document(Role.MASTER, MASTERS[0])).model_copy(update={"cloud": "aws", "zone": "eu-west-1a"})
ON = with_kubernetes(OFF, pod_identity=True)
ROLE = "arn:aws:iam::123456789012:role/shop-orders"
ACCOUNTS = {"orders": {pod_identity.ANNOTATION: ROLE}, "plain": {}, "default": {}}
VARIABLES = {
    "AWS_ROLE_ARN": ROLE,
    "AWS_WEB_IDENTITY_TOKEN_FILE": "/var/run/secrets/eks.amazonaws.com/serviceaccount/token",
    "AWS_REGION": "eu-west-1",
    "AWS_DEFAULT_REGION": "eu-west-1",
    "AWS_STS_REGIONAL_ENDPOINTS": "regional",
}
TOKEN = {"audience": "sts.amazonaws.com", "expirationSeconds": 3600, "path": "token"}


@pytest.fixture(scope="module")
def cluster(api: ApiServer) -> Iterator[ApiServer]:
    """Yield an API server with pod identity enabled."""
    for name, annotations in ACCOUNTS.items():
        metadata = {"name": name, "namespace": "default", "annotations": annotations}
        api.kubectl.apply([{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}])
    apply_objects(api.kubectl, ON)
    # The API server loads admission policies with a short delay.
    eventually(lambda: tokens(admitted_spec(api, pod("orders"))) == [TOKEN], "the policy is in force")
    yield api
    apply_objects(api.kubectl, OFF)


def pod(account: str, **spec: Any) -> dict[str, Any]:
    containers = [{"name": "app", "image": "app"}, {"name": "sidecar", "image": "sidecar"}]
    spec = {"serviceAccountName": account, "containers": containers, **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": "default"}, "spec": spec}


def admitted_spec(api: ApiServer, wanted: dict[str, Any]) -> dict[str, Any]:
    """Return the pod spec after admission, using a server-side dry run."""
    text = api.kubectl("create", "--dry-run=server", "--output=json", "--filename=-", stdin=json.dumps(wanted))
    found: dict[str, Any] = json.loads(text)["spec"]
    return found


def tokens(spec: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the projected service account tokens for AWS."""
    found = [item for item in spec.get("volumes", []) if item["name"] == pod_identity.VOLUME]
    return [source["serviceAccountToken"] for item in found for source in item["projected"]["sources"]]


def variables(container: dict[str, Any]) -> dict[str, str]:
    return {item["name"]: item["value"] for item in container.get("env", [])}


@pytest.mark.parametrize("spec", [{}, {"automountServiceAccountToken": False}], ids=["usual", "without a token"])
def test_every_container_gets_the_role_and_the_token(cluster: ApiServer, spec: dict[str, Any]) -> None:
    spec = admitted_spec(cluster, pod("orders", initContainers=[{"name": "first", "image": "first"}], **spec))
    assert tokens(spec) == [TOKEN]
    assert len(spec["containers"] + spec["initContainers"]) == 3
    for container in spec["containers"] + spec["initContainers"]:
        assert variables(container) == VARIABLES
        mounts = {item["name"]: item["mountPath"] for item in container["volumeMounts"]}
        assert f"{mounts[pod_identity.VOLUME]}/token" == VARIABLES["AWS_WEB_IDENTITY_TOKEN_FILE"]


def test_variables_and_volumes_of_the_pod_are_kept(cluster: ApiServer) -> None:
    own = {"name": "app", "image": "app", "env": [{"name": "AWS_REGION", "value": "us-east-1"}, {"name": "A"}]}
    spec = admitted_spec(cluster, pod("orders", containers=[own], volumes=[{"name": "data", "emptyDir": {}}]))
    assert [item["name"] for item in spec["containers"][0]["env"]][:2] == ["AWS_REGION", "A"]
    assert [item["value"] for item in spec["containers"][0]["env"] if item["name"] == "AWS_REGION"] == ["us-east-1"]
    assert {"data", pod_identity.VOLUME} <= {item["name"] for item in spec["volumes"]}
    # A pod that the EKS webhook has already mutated.
    volume = {"name": pod_identity.VOLUME, "emptyDir": {}}
    assert not variables(admitted_spec(cluster, pod("orders", volumes=[volume]))["containers"][0])


def test_pods_without_an_annotated_account_are_not_mutated(cluster: ApiServer) -> None:
    for account in ("plain", "default", ""):
        spec = admitted_spec(cluster, pod(account))
        assert not tokens(spec)
        assert not any(variables(container) for container in spec["containers"])
    mirrored = pod("")
    mirrored["spec"] = {"nodeName": "master-1", "containers": mirrored["spec"]["containers"]}
    mirrored["metadata"]["annotations"] = {"kubernetes.io/config.mirror": "x"}
    assert "serviceAccountName" not in admitted_spec(cluster, mirrored), "mirror pods have no service account"


def test_published_keys_match_the_api_server(cluster: ApiServer) -> None:
    served = json.loads(cluster.kubectl("get", "--raw=/openid/v1/jwks"))
    assert json.loads(issuer_documents.keys(public_key_pem(cluster))) == served
    ours = json.loads(issuer_documents.discovery("https://issuer.example.com"))
    assert set(ours) == set(json.loads(cluster.kubectl("get", "--raw=/.well-known/openid-configuration")))


def test_token_verifies_with_the_published_key_and_assumes_the_role(
    cluster: ApiServer, emulated: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = cluster.kubectl("create", "token", "orders", "--audience=sts.amazonaws.com", "--duration=1h").strip()
    head, claims, signature = token.split(".")
    (key,) = json.loads(issuer_documents.keys(public_key_pem(cluster)))["keys"]
    assert json.loads(decoded(head))["kid"] == key["kid"]
    x, y, r, s = (
        int.from_bytes(part)
        for part in (decoded(key["x"]), decoded(key["y"]), decoded(signature)[:32], decoded(signature)[32:])
    )
    checked = ec.EllipticCurvePublicNumbers(x, y, ec.SECP256R1()).public_key()
    checked.verify(encode_dss_signature(r, s), f"{head}.{claims}".encode(), ec.ECDSA(SHA256()))
    assert json.loads(decoded(claims))["sub"] == "system:serviceaccount:default:orders"
    # Use the SDK with only the pod's environment.
    (tmp_path / "token").write_text(token)
    for name, value in (VARIABLES | {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token")}).items():
        monkeypatch.setenv(name, value)
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_ENDPOINT_URL", emulated)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    found = boto3.Session().client("sts").get_caller_identity()["Arn"]
    assert found.startswith("arn:aws:sts::123456789012:assumed-role/shop-orders/")


def test_iam_accepts_the_trust_policy_from_the_docs(emulated: str) -> None:
    page = (Path(__file__).parents[5] / "docs/workers.md").read_text()
    function = re.search(r"^def trust.*?^\n", page, re.DOTALL | re.MULTILINE)
    assert function
    names: dict[str, Any] = {"json": json}
    exec(function[0], names)  # noqa: S102 - of this repository
    iam = Aws(emulated, "eu-west-1")
    url = pod_identity.issuer("0123456789abcdef", "eu-west-1")
    provider = iam("iam", "create_open_id_connect_provider", Url=url, ClientIDList=[pod_identity.AUDIENCE])
    policy = names["trust"]({"url": url, "providerArn": provider["OpenIDConnectProviderArn"]})
    assert not list(grammar("policy_trust").iter_errors(json.loads(policy)))
    iam("iam", "create_role", RoleName="shop-orders", AssumeRolePolicyDocument=policy)


def test_rsa_keys_from_kubeadm_can_be_published() -> None:
    key = rsa.generate_private_key(65537, 2048).public_key()
    form = serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    (published,) = json.loads(issuer_documents.keys(key.public_bytes(*form).decode()))["keys"]
    assert (published["alg"], published["e"]) == ("RS256", "AQAB")
    assert int.from_bytes(decoded(published["n"])) == key.public_numbers().n


def test_old_and_new_api_servers_accept_each_others_tokens(api: ApiServer, tmp_path: Path) -> None:
    """During a rolling replacement, one API server has the old issuer and another has the AWS issuer."""
    client, peer, *ports = free_ports(4)
    api_server.write_keys(tmp_path)
    administrator = {"client-certificate": str(tmp_path / "admin.crt"), "client-key": str(tmp_path / "admin.key")}
    with ExitStack() as processes:
        processes.enter_context(api_server.process("etcd", api_server.etcd_command(tmp_path, client, peer), tmp_path))
        servers = []
        for machine, port in zip((OFF, ON), ports, strict=True):
            url = f"https://{api_server.HOST}:{port}"
            flags = [
                item for item in api_server.api_server_command(tmp_path, client, port) if "-account-issuer=" not in item
            ]
            issuers = [f"--service-account-issuer={item}" for item in pod_identity.issuers(machine)]
            server = processes.enter_context(api_server.process(f"api-{port}", [*flags, *issuers], tmp_path))
            (tmp_path / "kubeconfig").write_text(json.dumps(api_server.kubeconfig(tmp_path, url, administrator)))
            tls = partial(api_server.admin_tls, tmp_path)
            kubectl = Kubectl(cache.binary("kubectl"), tmp_path / "kubeconfig", url, tls=tls)
            eventually(partial(api_server.is_ready, server, kubectl), f"the API server answers; see {tmp_path}")
            servers.append(ApiServer(tmp_path, url, kubectl))
        servers[0].kubectl("create", "serviceaccount", "orders")
        tokens = [item.kubectl("create", "token", "orders").strip() for item in servers]
        token_issuers = [json.loads(decoded(token.split(".")[1]))["iss"] for token in tokens]
        assert token_issuers == [pod_identity.issuers(OFF)[0], pod_identity.issuers(ON)[0]]
        for server in servers:
            for token in tokens:
                token_kubectl = Kubectl(cache.binary("kubectl"), server.kubeconfig({"token": token}), server.url)
                assert "system:serviceaccount:default:orders" in token_kubectl("auth", "whoami", "--output=json")


def test_both_issuers_are_accepted_with_pod_identity_on_or_off() -> None:
    own, public = pod_identity.issuers(OFF)
    assert public == "https://kube-ha-0123456789ab-issuer.s3.eu-west-1.amazonaws.com"
    assert own == "https://kubernetes.default.svc.cluster.local", "kubeadm's default issuer"
    assert pod_identity.issuers(ON) == [public, own]
    flags = kubeadm.cluster(ON)["apiServer"]["extraArgs"]
    assert [item["value"] for item in flags if item["name"] == "service-account-issuer"] == [public, own]


def public_key_pem(api: ApiServer) -> str:
    """Return the public key that verifies this API server's tokens."""
    key = serialization.load_pem_private_key((api.folder / "accounts.key").read_bytes(), None)
    form = serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    return key.public_key().public_bytes(*form).decode()


def decoded(text: str) -> bytes:
    return urlsafe_b64decode(text + "=" * (-len(text) % 4))
