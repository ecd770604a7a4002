"""Look up which versions of a program or library are published.

Go's module proxy lists the release tags of Go programs. Unlike GitHub's API, it needs no login and has no low limit.
"""

import json
import os
import re
from collections.abc import Iterable
from typing import Final

from kube_ha import releases
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.tools.install_method import InstallMethodError

GO_PROXY: Final = "https://proxy.golang.org"
PYTHON_INDEX: Final = "https://pypi.org/simple"


def go_proxy() -> str:
    """Return the first proxy in GOPROXY that needs no login in its URL, or else Go's public proxy."""
    proxies = re.split("[,|]", os.environ.get("GOPROXY", ""))
    return next((url.rstrip("/") for url in proxies if url.startswith("http") and "@" not in url), GO_PROXY)


def go_url(module: str, file: str) -> str:
    escaped = re.sub("[A-Z]", lambda letter: f"!{letter[0].lower()}", module)
    return f"{go_proxy()}/{escaped}/@v/{file}"


def go_versions(module: str, fetcher: Fetcher) -> list[str]:
    """Return the published versions of a Go module, oldest first."""
    words = fetcher.read(url := go_url(module, "list")).decode(errors="replace").split()
    if not (found := in_order(word.removeprefix("v") for word in words)):
        raise InstallMethodError(f"{url} lists no versions. Check whether a proxy or firewall answers in its place")
    return found


def python_versions(package: str, fetcher: Fetcher) -> list[str]:
    """Return the final releases of a Python package, oldest first. A version such as 2.23 becomes 2.23.0."""
    url = f"{PYTHON_INDEX}/{package}/"
    try:
        listed = json.loads(fetcher.read(url, {"Accept": "application/vnd.pypi.simple.v1+json"}))["versions"]
    except ValueError, KeyError, TypeError:
        raise InstallMethodError(f"{url} lists no versions as JSON") from None
    return in_order(map(three_numbers, listed))


def three_numbers(version: str) -> str:
    return f"{version}.0" if version.count(".") == 1 else version


def in_order(versions: Iterable[str]) -> list[str]:
    return sorted(set(filter(releases.VERSION.fullmatch, versions)), key=releases.order)


def newest(versions: Iterable[str], minor: str = "", *, pre_releases: bool = False) -> str:
    """Return the newest version, or the newest patch of `minor`. Return an empty string if there is none."""
    fitting = (
        version
        for version in versions
        if minor in ("", releases.minor_of(version)) and (pre_releases or not releases.is_pre_release(version))
    )
    return max(fitting, key=releases.order, default="")
