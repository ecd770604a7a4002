"""HTTP client for downloads, with retries. It distinguishes an unreachable host from a failed download.

kube-ha builds a tool locally only if the tool's download host is unreachable (see substitutes.py). After its first
response, a host counts as reachable for the whole run. A later failure is reported as an error and never starts a local
build.
"""

import hashlib
import os
import ssl
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
import zipfile
import zlib
from collections.abc import Callable, Mapping
from functools import cache
from http import HTTPStatus
from http.client import HTTPException
from pathlib import Path
from typing import IO, Any, Final

from kube_ha import cluster_tls
from kube_ha.toolchain import progress
from kube_ha.toolchain.downloads import sources
from kube_ha.toolchain.tools.install_method import InstallMethodError

OFFLINE: Final = "KUBE_HA_OFFLINE"
"""Name of the environment variable for offline mode. If it is set, kube-ha treats all official download hosts as
unreachable and does not contact them.
"""

PROBE_SECONDS: Final = (4.0, 8.0, 16.0)
"""Timeout in seconds of each attempt to reach a download host. Each entry is one attempt."""
PROBE_PAUSE_SECONDS: Final = 1.0
PAUSES: Final = (1.0, 2.0, 4.0, 8.0)
"""Seconds before each retry of a download."""
READ_SECONDS: Final = 30.0
CHUNK: Final = 1 << 20
USER_AGENT: Final = "kube-ha"
"""User-Agent header of all requests. Some content delivery networks refuse Python's default value."""
RETRIED: Final = (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS)
"""HTTP 4xx statuses after which a download is retried. All 5xx statuses are also retried."""
_LOADING_CERTIFICATES: Final = threading.Lock()


class UnreachableError(InstallMethodError):
    """All attempts to connect to a host failed in this run."""

    def __init__(self, url: str, reason: str) -> None:
        super().__init__(f"{host_of(url)} is unreachable: {reason}")
        self.origin = origin_of(url)


class ChecksumError(InstallMethodError):
    """A download does not match its pinned checksum or digest."""

    def __init__(self, url: str, got: str, pinned: str) -> None:
        super().__init__(
            f"the download {url} was rejected: its sha256 is {got}, but kube-ha expects {pinned}. Nothing was"
            " installed from it. Check whether a proxy or mirror changes downloads"
        )


class TransferError(InstallMethodError):
    """A connection failed or closed before the end of the file."""


class RefusedError(InstallMethodError):
    """A host returned an HTTP error."""

    def __init__(self, error: urllib.error.HTTPError) -> None:
        super().__init__(f"{error.url} returned {error.code} {error.reason}")
        self.url = error.url or ""
        self.status = error.code
        self.challenge = error.headers.get("WWW-Authenticate", "") if error.headers else ""

    @property
    def is_not_found(self) -> bool:
        return self.status in (HTTPStatus.NOT_FOUND, HTTPStatus.GONE)


class NotInArchiveError(RefusedError):
    def __init__(self, url: str) -> None:
        InstallMethodError.__init__(
            self,
            f"the archive in {sources.ARCHIVE} has no {url}. With the same kube-ha version and stack file, write a new"
            " archive: `kube-ha archive`",
        )
        self.url, self.status, self.challenge = url, HTTPStatus.NOT_FOUND, ""


class Fetcher:
    """Downloads files with retries. It checks once whether each host is reachable, and remembers the result."""

    def __init__(self) -> None:
        self._probed: dict[str, str] = {}
        """Maps the base URL of each checked host to its connection error. The value is empty if the host responded."""
        self._quick_probes: dict[str, bool] = {}
        self._probing = threading.Lock()
        self._routes: dict[str, list[str]] = {}
        """Maps each requested URL to the URLs that its last attempt contacted, in order."""

    def read(self, url: str, headers: Mapping[str, str] | None = None) -> bytes:

        def attempt() -> bytes:
            with self.open(url, headers) as response:
                return response.read()

        return self._with_retries(url, attempt)

    def save(self, url: str, path: Path, headers: Mapping[str, str] | None = None) -> str:
        """Stream a file to `path` and return its SHA-256.

        Raises:
            UnreachableError: The host never responded.
            RefusedError: The host returned a permanent error, such as 404.
            InstallMethodError: Every attempt failed.
        """
        return self._with_retries(url, lambda: self._transfer(url, path, headers))

    def open(self, url: str, headers: Mapping[str, str] | None = None) -> IO[bytes]:
        """Start one request. The `Authorization` header is not forwarded on a redirect."""
        if sources.archives():
            if (entry := sources.open_entry(url)) is None:
                raise NotInArchiveError(url)
            return entry
        self.reach(url)
        route = self._routes[url] = [sources.mirrored(url)]
        url = route[0]
        request = urllib.request.Request(url, headers={"User-Agent": USER_AGENT})  # noqa: S310 - pinned http(s) URLs
        for name, value in {**sources.mirror_login(url), **(headers or {})}.items():
            add = request.add_unredirected_header if name == "Authorization" else request.add_header
            add(name, value)
        try:
            response: IO[bytes] = _new_opener(_RecordedRedirects(route)).open(request, timeout=READ_SECONDS)
        except urllib.error.HTTPError as error:
            raise RefusedError(error) from error
        return response

    def reach(self, url: str) -> None:
        """Raise `UnreachableError` if the host of `url` does not respond after several attempts.

        An unreachable mirror raises `InstallMethodError` instead, so that it never starts a source build.
        """
        if sources.open_archives():
            return
        origin = origin_of(sources.mirrored(url))
        with self._probing:
            if origin not in self._probed:
                for number, seconds in enumerate(PROBE_SECONDS):
                    time.sleep(PROBE_PAUSE_SECONDS if number else 0)
                    self._probed[origin] = probe(origin, seconds)
                    if not self._probed[origin]:
                        break
        if self._probed[origin] and origin != origin_of(url):
            raise InstallMethodError(
                f"{sources.MIRROR}={sources.mirror()} is unreachable: {self._probed[origin]}. Correct or unset it"
            )
        if self._probed[origin]:
            raise UnreachableError(url, self._probed[origin])

    def reach_official(self, url: str) -> None:
        """Raise `UnreachableError` if a tool's official download host does not respond.

        With `KUBE_HA_OFFLINE` set, raise the error unless an archive or a mirror replaces the host. For a package
        mirror, use `reach`, which ignores this variable.
        """
        if declared_offline() and not sources.is_replaced():
            raise UnreachableError(url, f"{OFFLINE} is set")
        self.reach(url)

    def is_online(self, url: str) -> bool:
        """Return whether an official download host responds to a single quick request.

        There are no retries, so runs without internet access stay fast.
        """
        if sources.is_replaced():
            return True
        origin = origin_of(url)
        if origin not in self._quick_probes:
            self._quick_probes[origin] = not declared_offline() and not probe(origin, PROBE_SECONDS[0])
        return self._quick_probes[origin]

    def _transfer(self, url: str, path: Path, headers: Mapping[str, str] | None) -> str:
        digest = hashlib.sha256()
        with self.open(url, headers) as response, path.open("wb") as file:
            size = int(getattr(response, "headers", {}).get("Content-Length") or 0)
            while chunk := response.read(CHUNK):
                digest.update(chunk)
                file.write(chunk)
                progress.update_progress(
                    f"{file.tell() >> 20} of {size >> 20} MiB" if size else f"{file.tell() >> 20} MiB"
                )
            if size and file.tell() != size:
                raise TransferError(f"the transfer stopped after {file.tell()} of {size} bytes")
        return digest.hexdigest()

    def _with_retries[T](self, url: str, attempt: Callable[[], T]) -> T:
        pauses = iter(PAUSES)
        while True:
            try:
                return attempt()
            except RefusedError as error:
                if error.status < HTTPStatus.INTERNAL_SERVER_ERROR and error.status not in RETRIED:
                    raise
                failure: Exception = error
            except (zipfile.BadZipFile, zlib.error) as error:
                raise InstallMethodError(
                    f"{url} is damaged in the archive in {sources.ARCHIVE}: {error}. Copy or write the archive again"
                ) from error
            except (TransferError, OSError, HTTPException) as error:
                failure = error
            reason = getattr(failure, "reason", failure)
            route = self._routes.get(url, [url])
            # Name only the host, because the rest of a redirect's URL may hold a signature.
            host = host_of(route[-1])
            subject = url if host == host_of(url) else f"{url} (served by {host})"
            if isinstance(reason, ssl.SSLCertVerificationError):
                raise InstallMethodError(
                    f"cannot verify the TLS certificate of {subject}: {reason.verify_message}."
                    f" {cluster_tls.PROXY_ADVICE}"
                ) from failure
            pause = next(pauses, None)
            if pause is None:
                may_be_blocked = host != host_of(route[0]) and not isinstance(failure, RefusedError)
                fix = (
                    f"The request was redirected. Allow {host} in your firewall or proxy, or use an archive or a mirror"
                    " (docs/installation.md)"
                    if may_be_blocked
                    else "Run the command again later"
                )
                raise InstallMethodError(
                    f"download of {subject} failed {len(PAUSES) + 1} times: {reason}. {fix}"
                ) from failure
            progress.update_progress(f"{reason}; retrying")
            time.sleep(pause)


class _RecordedRedirects(urllib.request.HTTPRedirectHandler):
    def __init__(self, route: list[str]) -> None:
        self._route = route

    def redirect_request(self, *arguments: Any, **options: Any) -> urllib.request.Request | None:
        if request := super().redirect_request(*arguments, **options):
            self._route.append(request.full_url)
        return request


class _NoRedirects(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *_: object, **__: object) -> None:
        return None


def _new_opener(redirects: urllib.request.HTTPRedirectHandler) -> urllib.request.OpenerDirector:
    """Return an opener that follows the current proxy and certificate variables."""
    with _LOADING_CERTIFICATES:
        context = _tls_context(ssl.get_default_verify_paths())
    return urllib.request.build_opener(redirects, urllib.request.HTTPSHandler(context=context))


@cache
def _tls_context(_trusted: ssl.DefaultVerifyPaths) -> ssl.SSLContext:
    """Return one context for each set of trusted certificates, because loading them is slow."""
    context = cluster_tls.client_context(None)
    context.set_alpn_protocols(["http/1.1"])  # as in urllib's own context
    return context


def probe(origin: str, seconds: float) -> str:
    """Send one request to a host. Return the connection error, or an empty string if the host responded."""
    request = urllib.request.Request(origin, headers={"User-Agent": USER_AGENT}, method="HEAD")  # noqa: S310 - as above
    try:
        _new_opener(_NoRedirects()).open(request, timeout=seconds).close()
    except urllib.error.HTTPError as error:
        error.close()
    except (OSError, HTTPException) as error:
        reason = getattr(error, "reason", error)
        # The user can fix an untrusted certificate or a missing proxy login, so let the download report the error.
        fixable = isinstance(reason, ssl.SSLCertVerificationError) or "Tunnel connection failed: 407" in str(reason)
        return "" if fixable else str(reason) or type(reason).__name__
    return ""


def declared_offline() -> bool:
    return os.environ.get(OFFLINE, "").strip().lower() not in ("", "0", "no", "false")


def origin_of(url: str) -> str:
    parts = urllib.parse.urlsplit(url)
    return f"{parts.scheme}://{parts.netloc}/"


def host_of(url: str) -> str:
    return urllib.parse.urlsplit(url).hostname or url
