"""kubectl that Azure runs beside a private API: `az aks command invoke`, which forwards no port."""

import json
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.cli import kubeconfig, way_in
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.policy.clusters import AKS
from kube_ha.toolchain.progress import say, step

HOW_TO_GET: Final = "https://learn.microsoft.com/cli/azure/install-azure-cli"
FEW_METRICS: Final = "grep -e process_start_time_seconds -e apiserver_requested_deprecated_apis"
"""Those that the checks of an upgrade read: all of them are megabytes."""


@dataclass(frozen=True)
class Cluster:
    """Its place in Azure."""

    subscription: str
    group: str
    name: str

    def command(self, kubectl: str) -> list[str]:
        """Words that have Azure run `kubectl`."""
        where = {"subscription": self.subscription, "resource-group": self.group, "name": self.name}
        options = [word for option, value in where.items() for word in (f"--{option}", value)]
        return ["az", "aks", "command", "invoke", *options, "--command", kubectl]

    def run(self, kubectl: str, *options: str) -> str:
        """Its output; `options` are for `az`.

        Raises:
            RefusedError: Azure did not run it, or it failed.
        """
        if shutil.which("az") is None:
            raise RefusedError(f"the Azure CLI is not installed: {HOW_TO_GET}")
        # Only as an object does the answer say whether the command failed.
        asked = [*self.command(kubectl), *options, "--output", "json"]
        done = subprocess.run(asked, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RefusedError(f"az aks command invoke: {done.stderr.strip()}")
        answer = json.loads(done.stdout)
        if answer["exitCode"] != 0:
            raise RefusedError(f"{kubectl}: {answer.get('logs') or answer.get('reason')}".strip())
        return str(answer["logs"])


@dataclass(frozen=True)
class Invoked(Kubectl):
    """Azure's own kubectl, which needs no kubeconfig. Its answers have a limit, and its warnings are among them."""

    cluster: Cluster

    def run(self, *arguments: str, typed: str | None = None) -> str:
        command = shlex.join(("kubectl", *arguments))
        if typed is None:
            return self.cluster.run(command + (f" | {FEW_METRICS}" if "--raw=/metrics" in arguments else ""))
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "typed.json")
            file.write_text(typed)
            return self.cluster.run(command.replace("--filename=-", f"--filename={file.name}"), "--file", str(file))

    def get(self, *what: str) -> dict[str, Any]:
        said = self.run("get", *what, "--output=json")
        try:
            found: dict[str, Any] = json.loads(
                "\n".join(one for one in said.splitlines() if not one.startswith("Warning:"))
            )
        except ValueError:
            raise RefusedError(
                f"kubectl get {what[0]}: Azure cut its answer short; run this where the cluster's network is, by VPN or"
                " a bastion"
            ) from None
        return found


@contextmanager
def administrator(engine: Engine) -> Iterator[Kubectl]:
    """kubectl from here where the API answers, else Azure's. Raises `RefusedError`."""
    if kubeconfig.answers(kubeconfig.of(engine)):
        with way_in.administrator(engine) as kubectl:
            yield kubectl
    else:
        yield Invoked("", of(engine))


def of(engine: Engine) -> Cluster:
    """A stack's that is up."""
    identity = next(one["id"] for one in engine.resources() if one["type"] == AKS)
    _, _, subscription, _, group, *_, name = identity.split("/")
    return Cluster(subscription, group, name)


def show(engine: Engine) -> None:
    """Try it, and say what to type.

    Raises:
        RefusedError: it does not work from here.
    """
    cluster = of(engine)
    with step("kubectl get nodes, run by Azure"):
        nodes = cluster.run("kubectl get nodes")
    say(nodes.rstrip())
    typed = shlex.join(cluster.command("kubectl get pods --all-namespaces"))
    say(
        f"\nThe API of {engine.stack} has private addresses: Azure runs kubectl and helm beside it.\n  {typed}\n"
        "Files go along with --file. The kubeconfig is for machines that reach the stack's network."
    )
