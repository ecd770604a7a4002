"""Install the AWS SSM agent, for shell access and for tunnels to the private API.

Debian's EC2 image does not include the SSM agent. The package comes from AWS's regional bucket through the VPC's S3
endpoint, and is installed only if AWS signed it.
"""

import platform
import shutil
import sys
import tempfile
import urllib.request
from pathlib import Path
from typing import Final

from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.systemd import Systemd
from kube_ha.node.boot import signed_package
from kube_ha.node.boot.session_manager_key import KEY
from kube_ha.node.boot.signed_package import PackageError

VERSION: Final = "3.3.5390.0"
PACKAGE: Final = "amazon-ssm-agent"
UNIT: Final = f"{PACKAGE}.service"
ARCHITECTURES: Final = {"x86_64": "amd64", "aarch64": "arm64"}
SOURCE: Final = "https://amazon-ssm-{region}.s3.{region}.amazonaws.com/{version}/debian_{architecture}/{package}.deb"
REQUEST_TIMEOUT_SECONDS: Final = 30.0


def install(region: str, root: Path = Path("/"), source: str = SOURCE, key: str = KEY) -> None:
    """Install the package unless the image has it. Raise `PackageError` if the download, its check or dpkg fails."""
    if (root / "usr/bin" / PACKAGE).exists():
        return
    architecture = ARCHITECTURES.get(platform.machine(), platform.machine())
    url = source.format(region=region, version=VERSION, package=PACKAGE, architecture=architecture)
    with tempfile.TemporaryDirectory() as folder:
        package, signature = Path(folder, f"{PACKAGE}.deb"), Path(folder, f"{PACKAGE}.deb.sig")
        fetch(url, package)
        fetch(f"{url}.sig", signature)
        verify(package, signature, key)
        signed_package.install(package, root)


def install_and_start(region: str) -> None:
    try:
        install(region)
    except PackageError as error:
        sys.exit(str(error))
    Systemd().start(UNIT, wait=False)


def fetch(url: str, path: Path) -> None:
    try:
        with urllib.request.urlopen(url, timeout=REQUEST_TIMEOUT_SECONDS) as response, path.open("wb") as file:  # noqa: S310
            shutil.copyfileobj(response, file)
    except OSError as error:
        raise PackageError(f"{url}: {describe_error(error)}") from None


def verify(package: Path, signature: Path, key: str) -> None:
    try:
        signed_package.verify(package, signature, key)
    except PackageError as error:
        raise PackageError(f"{package.name} is not signed by AWS: {error}") from None
