"""Tests of download retries and errors, with real servers on loopback."""

import hashlib
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from kube_ha.toolchain.downloads import fetcher
from kube_ha.toolchain.downloads.fetcher import Fetcher, RefusedError, UnreachableError
from kube_ha.toolchain.tools.install_method import InstallMethodError
from tests.support.toolchain.servers import BREAKS_OFF, HANGS_UP, Site

CONTENT = b"the content of a release"
DIGEST = hashlib.sha256(CONTENT).hexdigest()
FAILURES = [500, 503, 429, 408, BREAKS_OFF, HANGS_UP]


@pytest.mark.parametrize("failure", FAILURES)
def test_a_failure_behind_a_redirect_is_retried(site, tmp_path, failure):
    site.files["/file"], site.failures = CONTENT, [failure] * 3
    assert Fetcher().save(f"{site.start().url}/file", tmp_path / "file") == DIGEST
    assert (tmp_path / "file").read_bytes() == CONTENT


@pytest.mark.parametrize("failure", FAILURES)
def test_persistent_failure_is_reported_but_not_as_unreachable(site, tmp_path, failure):
    site.files["/file"], site.failures = CONTENT, [failure] * 4
    with pytest.raises(
        InstallMethodError, match=r"download of http.*/file \(served by localhost\) failed 4 times"
    ) as error:
        Fetcher().save(f"{site.start().url}/file", tmp_path / "file")
    assert not isinstance(error.value, UnreachableError)


@pytest.mark.parametrize(("failure", "fix"), [(HANGS_UP, "Allow localhost in your firewall"), (503, "again later")])
def test_only_a_redirect_target_that_does_not_respond_is_blamed_on_the_firewall(site, failure, fix):
    site.files["/file"], site.failures = CONTENT, [failure] * 4
    with pytest.raises(InstallMethodError, match=fix):
        Fetcher().read(f"{site.start().url}/file")


def test_a_missing_file_is_not_retried(site, tmp_path):
    with pytest.raises(RefusedError, match="returned 404"):
        Fetcher().save(f"{site.start().url}/file", tmp_path / "file")
    assert site.requests == ["/file", "/storage/file"]


def test_host_that_refuses_connections_stays_unreachable_for_the_run(site):
    client = Fetcher()
    with pytest.raises(UnreachableError, match=r"127\.0\.0\.1 is unreachable: .*refused"):
        client.read(f"{site.url}/file")
    with pytest.raises(UnreachableError):
        client.read(f"{site.start().url}/other")
    assert site.requests == []


def test_a_host_that_has_answered_does_not_become_unreachable():
    client = Fetcher()
    with Site() as site:
        site.files["/file"] = CONTENT
        client.read(f"{site.start().url}/file")
    with pytest.raises(InstallMethodError, match="failed 4 times") as error:
        client.read(f"{site.url}/file")
    assert not isinstance(error.value, UnreachableError)


def test_the_offline_variable_applies_to_official_hosts_but_not_to_mirrors(site, monkeypatch):
    monkeypatch.setenv(fetcher.OFFLINE, "1")
    site.files["/file"] = CONTENT
    with pytest.raises(UnreachableError, match="KUBE_HA_OFFLINE is set"):
        Fetcher().reach_official(site.start().url)
    assert not Fetcher().is_online(site.url)
    assert Fetcher().read(f"{site.url}/file") == CONTENT


@pytest.fixture
def proxy(site, tmp_path, monkeypatch):
    """Yield a proxy to a TLS site for releases.test, whose certificate is `tmp_path/site.pem`."""
    pem = tmp_path / "site.pem"
    subject = ["-subj", "/CN=releases.test", "-addext", "subjectAltName=DNS:releases.test"]
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", tmp_path / "key.pem"]
    subprocess.run(["openssl", "req", "-x509", *key, *subject, "-out", pem], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem, tmp_path / "key.pem")
    site.socket = context.wrap_socket(site.socket, server_side=True)
    site.files["/file"] = CONTENT
    site.start()
    with Site() as server:
        server.target = site.server_port
        monkeypatch.setenv("https_proxy", server.start().url)
        monkeypatch.setenv("SSL_CERT_FILE", str(pem))
        yield server


URL = "https://releases.test/storage/file"


def test_a_proxy_that_fails_once_is_tried_again(proxy):
    proxy.failures = [503]
    assert Fetcher().read(URL) == CONTENT


def test_a_host_that_the_proxy_blocks_is_unreachable(proxy):
    proxy.failures = [403] * 3
    with pytest.raises(UnreachableError, match=r"releases\.test is unreachable: .*403"):
        Fetcher().read(URL)


def test_a_missing_proxy_login_is_reported(proxy):
    proxy.failures = [407] * 9
    with pytest.raises(InstallMethodError, match=r"failed 4 times: .*407"):
        Fetcher().read(URL)


def test_an_untrusted_certificate_is_reported_with_its_fix(proxy, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    with pytest.raises(InstallMethodError, match="set SSL_CERT_FILE"):
        Fetcher().read(URL)


def test_parallel_downloads_load_the_trusted_certificates_once(proxy, monkeypatch):
    loads, load = [], ssl.SSLContext.load_default_certs
    monkeypatch.setattr(ssl.SSLContext, "load_default_certs", lambda *arguments: loads.append(load(*arguments)))
    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(lambda _: Fetcher().read(URL), range(4))) == [CONTENT] * 4
    assert len(loads) == 1
