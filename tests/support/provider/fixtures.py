"""Fixtures for a separate local cloud in each test: a root directory, a tiny image and the real Pulumi engine."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from kube_ha.local.clients.client import Client
from kube_ha.local.clients.purge import purge
from tests.support.provider import tiny_image

REPOSITORY = Path(__file__).resolve().parents[3]
CACHED_TOOLS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kube-ha" / "bin"
CIDR = "10.199.0.0/16"
STACK = "provider-test"


@pytest.fixture(scope="session")
def image() -> Iterator[Path]:
    """Yield a machine image that boots immediately."""
    if os.geteuid():
        pytest.skip("boots machines: needs root")
    if not shutil.which("systemd-nspawn"):
        pytest.skip("boots machines: systemd-nspawn is not installed (run `kube-ha tools`)")
    with tempfile.TemporaryDirectory(prefix="kha-image-") as folder:
        yield tiny_image.build(Path(folder))


@pytest.fixture
def root(monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Yield the root directory of an empty local cloud, and purge it afterwards."""
    # pytest's tmp_path is too long: a Unix socket path is limited to 107 characters.
    with tempfile.TemporaryDirectory(prefix="kha-") as folder:
        path = Path(folder) / "root"
        monkeypatch.setenv("KUBE_HA_LOCAL_ROOT", str(path))
        yield path
        client = Client(path)
        if client.has_state:
            purge(client, STACK)


@pytest.fixture
def client(root: Path) -> Client:
    return Client(root)


def owner(name: str, stack: str = STACK) -> dict[str, str]:
    return {"stack": stack, "urn": f"urn:pulumi:{stack}::test::local:index:Any::{name}"}


@pytest.fixture
def put(client: Client) -> Callable[..., dict[str, Any]]:
    """Return a function that creates a resource directly through the control API."""

    def create(resource_id: str, kind: str, **spec: Any) -> dict[str, Any]:
        return client.put(resource_id, {"kind": kind, "owner": owner(resource_id), "spec": spec})

    return create


class Engine:
    """The real Pulumi engine with a project of its own."""

    def __init__(self, folder: Path, root: Path, pulumi: str) -> None:
        self.folder, self.root, self.pulumi = folder, root, pulumi
        self.environment = os.environ | {
            "PATH": f"{Path(pulumi).parent}{os.pathsep}{os.environ['PATH']}",
            "PULUMI_BACKEND_URL": f"file://{folder}",
            "PULUMI_CONFIG_PASSPHRASE": "test",
            "PULUMI_HOME": str(folder / "home"),
            "PULUMI_SKIP_UPDATE_CHECK": "1",
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "true",
            "KUBE_HA_LOCAL_ROOT": str(root),
        }
        project = {
            "name": "test",
            "runtime": {"name": "python", "options": {"virtualenv": sys.prefix}},
            "plugins": {"providers": [{"name": "local", "path": str(REPOSITORY / "kube_ha/local/provider")}]},
        }
        (folder / "Pulumi.yaml").write_text(json.dumps(project))
        self.program("")
        self.run("stack", "init", STACK)

    def program(self, text: str) -> None:
        """Write the program; the resource classes and `pulumi` are imported."""
        head = f"import sys; sys.path.insert(0, {str(REPOSITORY)!r})\nimport pulumi\n"
        head += "from kube_ha.local.provider.resources import *\n"
        # As in kube-ha's own program. The import hides the traceback of Pulumi's SIGINT after a failed resource.
        head += "from kube_ha.toolchain import interruption; interruption.exit_promptly_on_interrupt()\n"
        (self.folder / "__main__.py").write_text(head + textwrap.dedent(text))

    def start(self, *argv: str) -> subprocess.Popen[str]:
        """Start a Pulumi command in its own process group, as a terminal does."""
        return subprocess.Popen(
            [self.pulumi, "--non-interactive", "--color", "never", *argv],
            cwd=self.folder,
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def run(self, *argv: str, fails: bool = False) -> str:
        """Run a Pulumi command and return its output."""
        process = self.start(*argv)
        try:
            output, _ = process.communicate(timeout=120)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
        assert (process.returncode != 0) == fails, output
        return output

    def up(self, program: str | None = None, *, fails: bool = False) -> str:
        """Run `pulumi up`, with `program` if given, and return the output."""
        if program is not None:
            self.program(program)
        return self.run("up", "--yes", "--skip-preview", fails=fails)

    def restore(self, state: str) -> None:
        """Import a previously exported stack state."""
        (self.folder / "state.json").write_text(state)
        self.run("stack", "import", "--file", "state.json")

    def state(self) -> str:
        return self.run("stack", "export")


@pytest.fixture
def engine(tmp_path: Path, root: Path) -> Engine:
    """Return an engine with an empty stack."""
    pulumi = shutil.which("pulumi", path=f"{os.environ['PATH']}{os.pathsep}{CACHED_TOOLS}")
    if not pulumi:
        pytest.skip("pulumi is not on PATH (run `kube-ha tools`)")
    return Engine(tmp_path, root, str(Path(pulumi)))
