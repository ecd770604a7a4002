"""Tests of loading a kubeconfig for a drill."""

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.transport import ConnectError, Pool
from kube_ha.drills.errors import DrillError
from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.drills.fake_api import FakeApi


def test_endpoint_and_credentials_come_from_the_current_context(api: FakeApi) -> None:
    access = kubeconfig.load(api.kubeconfig)
    assert (access.host, access.port) == ("127.0.0.1", api.port)
    assert access.tls().get_ca_certs()


@pytest.mark.parametrize(
    ("section", "key", "value", "message"),
    [
        ("clusters", "server", "http://x:1", "https"),
        ("clusters", "certificate-authority", None, "certificate-authority"),
        ("clusters", "certificate-authority", "no-such.pem", "cannot read a certificate or key.*no-such.pem"),
        ("clusters", "certificate-authority-data", "%%%", "cannot read a certificate or key"),
        ("clusters", "certificate-authority-data", "bm9uc2Vuc2U=", "invalid certificate or key"),
        ("users", "client-key", None, "needs a token, or a client certificate and key"),
    ],
)
def test_error_names_the_missing_or_invalid_field(
    api: FakeApi, section: str, key: str, value: str | None, message: str
) -> None:
    document = yaml.safe_load(api.kubeconfig.read_text())
    (entry,) = document[section]
    entry[section.rstrip("s")][key] = value
    api.kubeconfig.write_text(yaml.safe_dump(document))
    with pytest.raises(DrillError, match=f"kubeconfig: .*{message}"):
        kubeconfig.load(api.kubeconfig)


@pytest.mark.parametrize("content", ["", "a: b", "[", "current-context: x\ncontexts: []\nclusters: []\nusers: []"])
def test_file_that_is_not_a_kubeconfig_is_refused(tmp_path: Path, content: str) -> None:
    path = tmp_path / "config"
    path.write_text(content)
    with pytest.raises(DrillError, match=r"invalid kubeconfig|is not a complete kubeconfig"):
        kubeconfig.load(path)


def test_the_server_name_of_a_tunnel_is_verified_instead_of_its_address(api: FakeApi) -> None:
    document = yaml.safe_load(api.kubeconfig.read_text())
    document["clusters"][0]["cluster"] |= {"server": f"https://localhost:{api.port}", "tls-server-name": "127.0.0.1"}
    api.kubeconfig.write_text(yaml.safe_dump(document))
    access = kubeconfig.load(api.kubeconfig)
    Api(access).ensure("/api/v1/namespaces", {"metadata": {"name": "a"}})
    with pytest.raises(ApiError, match="certificate is not valid for 'localhost'"):
        Api(replace(access, server_name=None)).call("GET", "/readyz")

    async def connect(server_name: str | None) -> None:
        (await Pool(access.host, access.port, access.tls(), server_name=server_name).connect()).abort()

    asyncio.run(connect(access.server_name))
    with pytest.raises(ConnectError, match="certificate is not valid"):
        asyncio.run(connect(None))


@pytest.mark.parametrize(("accepted", "chosen"), [("prime256v1", "prime256v1"), ("secp384r1", "")])
def test_fast_curve_is_used_only_if_the_server_accepts_it(api: FakeApi, accepted: str, chosen: str) -> None:
    api._tls.set_ecdh_curve(accepted)
    access = kubeconfig.load(api.kubeconfig).with_fast_handshakes()
    assert access.curve == chosen
    Api(access).ensure("/api/v1/namespaces", {"metadata": {"name": "a"}})
