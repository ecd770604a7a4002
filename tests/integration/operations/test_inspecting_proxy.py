"""Tests of the workstation's HTTPS clients behind a proxy that inspects TLS with a CA that breaks RFC 5280.

The proxy connects every host name to one server on loopback, so no request leaves this machine.
"""

import json
import os
import ssl
import threading
from datetime import UTC, datetime, timedelta
from http.server import ThreadingHTTPServer
from urllib.parse import urlsplit

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import SSLError
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure.session import Azure, explain_errors
from kube_ha.operations.clouds.gcp.session import Google
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.tools.install_method import InstallMethodError
from tests.support.toolchain.servers import Handler, Site

PEM = serialization.Encoding.PEM
TENANT = "00000000-0000-4000-8000-000000000002"
LOGIN = f"login.microsoftonline.com/{TENANT}"
TOKEN = {"access_token": "token", "token_type": "Bearer", "expires_in": 3600}
RESULT = {"name": "result"}
RESPONSES = {
    "releases.test/file": RESULT,
    "s3.test/bucket/result": RESULT,
    "oauth2.googleapis.com/token": TOKEN,
    "container.googleapis.com/v1/result": RESULT,
    "actions.test/token": {"value": "assertion"},
    f"{LOGIN}/v2.0/.well-known/openid-configuration": {
        "issuer": f"https://{LOGIN}/v2.0",
        "authorization_endpoint": f"https://{LOGIN}/oauth2/v2.0/authorize",
        "token_endpoint": f"https://{LOGIN}/oauth2/v2.0/token",
    },
    f"{LOGIN}/oauth2/v2.0/token": TOKEN,
    "management.azure.com/subscriptions/s/result": RESULT,
}
HOSTS = {url.partition("/")[0] for url in RESPONSES}


def download():
    return json.loads(Fetcher().read("https://releases.test/file"))


def google():
    user = {"type": "authorized_user", "client_id": "1", "client_secret": "s", "refresh_token": "r"}
    return Google("region", {"project": "p", "credentials": json.dumps(user)}).request("container", "result")


def azure(**login):
    provider = {"subscriptionId": "s", "tenantId": TENANT, "clientId": TENANT, **login}
    with explain_errors():
        return Azure("region", provider).get("/result", "2026-01-01")


def azure_with_a_secret():
    return azure(clientSecret="s")


def azure_from_github():
    return azure(useOidc="true", oidcRequestUrl="https://actions.test/token", oidcRequestToken="t")


CLIENTS = [download, google, azure_with_a_secret, azure_from_github]


class Origin(Handler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        content = json.dumps(RESPONSES[self.headers["Host"] + urlsplit(self.path).path]).encode()
        self.answer(200, **{"Content-Type": "application/json", "Content-Length": str(len(content))})
        self.wfile.write(content)

    do_POST = do_GET  # noqa: N815 - http.server requires this name


def write_certificates(folder, hosts):
    """Write ca.pem and server.pem. The CA's basic constraints are not critical, and neither has key identifiers."""
    now, ca_name = datetime.now(UTC), x509.Name.from_rfc4514_string("CN=proxy")
    ca_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))

    def issue(name, subject_key, extension):
        start, end = now - timedelta(days=1), now + timedelta(days=1)
        builder = x509.CertificateBuilder(
            ca_name, name, subject_key.public_key(), x509.random_serial_number(), start, end
        )
        return builder.add_extension(extension, critical=False).sign(ca_key, hashes.SHA256()).public_bytes(PEM)

    (folder / "ca.pem").write_bytes(issue(ca_name, ca_key, x509.BasicConstraints(ca=True, path_length=None)))
    names = x509.SubjectAlternativeName(map(x509.DNSName, hosts))
    private = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    (folder / "server.pem").write_bytes(issue(x509.Name.from_rfc4514_string("CN=server"), key, names) + private)


@pytest.fixture(autouse=True)
def proxy(request, tmp_path, monkeypatch):
    """Run the proxy, and trust its CA. An indirect parameter replaces the names in the server's certificate."""
    write_certificates(tmp_path, getattr(request, "param", HOSTS))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem")
    for name in list(os.environ):
        if name.startswith(("ARM_", "AZURE_", "GOOGLE_")) or name.upper().endswith(("_PROXY", "_CA_BUNDLE")):
            monkeypatch.delenv(name)
    with ThreadingHTTPServer(("127.0.0.1", 0), Origin) as origin, Site() as site:
        origin.socket = context.wrap_socket(origin.socket, server_side=True)
        threading.Thread(target=origin.serve_forever, args=(0.01,), daemon=True).start()
        site.target = origin.server_port
        monkeypatch.setenv("https_proxy", site.start().url)
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
        yield
        origin.shutdown()


@pytest.fixture
def no_pauses(monkeypatch):
    """Azure's SDK pauses for seconds between its attempts."""
    monkeypatch.setattr("azure.core.pipeline.transport.HttpTransport.sleep", lambda *_: None)


@pytest.mark.parametrize("client", CLIENTS)
def test_a_client_accepts_the_ca_in_ssl_cert_file(client):
    assert client() == RESULT


@pytest.mark.parametrize("client", [google, azure_with_a_secret, azure_from_github])
def test_a_cloud_client_accepts_the_ca_in_its_sdks_own_variable(client, monkeypatch):
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", os.environ["SSL_CERT_FILE"])
    monkeypatch.delenv("SSL_CERT_FILE")
    assert client() == RESULT


def test_only_the_aws_sdk_needs_a_variable_of_its_own(monkeypatch):
    """docs/environment-variables.md relies on this."""

    def read():
        config = Config(retries={"total_max_attempts": 1}, s3={"addressing_style": "path"})
        s3 = boto3.Session("id", "key", None, "eu-west-1").client("s3", endpoint_url="https://s3.test", config=config)
        return json.load(s3.get_object(Bucket="bucket", Key="result")["Body"])

    with pytest.raises(SSLError, match="unable to get local issuer"):
        read()
    monkeypatch.setenv("AWS_CA_BUNDLE", os.environ["SSL_CERT_FILE"])
    assert read() == RESULT


@pytest.mark.usefixtures("no_pauses")
@pytest.mark.parametrize("client", CLIENTS)
def test_a_client_refuses_a_ca_that_is_not_trusted(client, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    with pytest.raises((RefusedError, InstallMethodError), match=r"unable to get local issuer.*set SSL_CERT_FILE"):
        client()


@pytest.mark.usefixtures("no_pauses")
@pytest.mark.parametrize("proxy", [{"other.test"}], indirect=True)
@pytest.mark.parametrize("client", CLIENTS)
def test_a_client_refuses_a_certificate_for_another_host(client):
    with pytest.raises((RefusedError, InstallMethodError), match="Hostname mismatch"):
        client()
