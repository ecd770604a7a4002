"""Runs kubectl commands on a private AKS cluster through `az aks command invoke`.

Azure runs each command inside the cluster, so no tunnel to the API server is needed.
"""

import json
import shlex
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.operations.base.kubectl import CommandError, Kubectl
from kube_ha.operations.base.refused import RefusedError

INSTALL_URL: Final = "https://learn.microsoft.com/cli/azure/install-azure-cli"
METRICS_FILTER: Final = "grep -e process_start_time_seconds -e apiserver_requested_deprecated_apis"
"""Shell filter for the API server's metrics. It keeps only the metrics needed by the upgrade checks.

The full output is several megabytes, and Azure truncates long output.
"""


@dataclass(frozen=True)
class Cluster:
    subscription: str
    group: str
    name: str

    def command(self, kubectl: str) -> list[str]:
        scope = {"subscription": self.subscription, "resource-group": self.group, "name": self.name}
        options = [word for option, value in scope.items() for word in (f"--{option}", value)]
        return ["az", "aks", "command", "invoke", *options, "--command", kubectl]

    def run(self, kubectl: str, *options: str) -> str:
        """Run a kubectl command in the cluster through `az aks command invoke`, and return its output.

        `kubectl` is the whole command line. `options` are extra arguments for `az`. Raise `RefusedError` on failure.
        """
        if shutil.which("az") is None:
            raise RefusedError(f"the Azure CLI is not installed. See {INSTALL_URL}")
        # Only the JSON output includes the command's exit code.
        command_line = [*self.command(kubectl), *options, "--output", "json"]
        process = subprocess.run(command_line, capture_output=True, text=True, check=False)
        if process.returncode != 0:
            raise RefusedError(f"`az aks command invoke` failed: {process.stderr.strip()}")
        result = json.loads(process.stdout)
        if result["exitCode"] != 0:
            raise RefusedError(f"{kubectl}: {result.get('logs') or result.get('reason')}".strip())
        return str(result["logs"])


@dataclass(frozen=True)
class RemoteKubectl(Kubectl):
    """Runs kubectl inside the cluster through `az aks command invoke`, so no kubeconfig is needed.

    Azure limits the size of the output, and mixes kubectl's warnings into it.
    """

    cluster: Cluster

    def run(self, *arguments: str, typed: str | None = None) -> str:
        try:
            return self._invoke(arguments, typed)
        except RefusedError as error:
            raise CommandError(str(error)) from None

    def _invoke(self, arguments: tuple[str, ...], typed: str | None) -> str:
        command = shlex.join(("kubectl", *arguments))
        if typed is None:
            return self.cluster.run(command + (f" | {METRICS_FILTER}" if "--raw=/metrics" in arguments else ""))
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "typed.json")
            file.write_text(typed)
            return self.cluster.run(command.replace("--filename=-", f"--filename={file.name}"), "--file", str(file))

    @staticmethod
    def _parse(output: str, subject: str) -> dict[str, Any]:
        try:
            parsed: dict[str, Any] = json.loads(
                "\n".join(line for line in output.splitlines() if not line.startswith("Warning:"))
            )
        except ValueError:
            raise RefusedError(
                f"Azure truncated the output of `kubectl get {subject}`. Connect to the cluster's network"
                " through a VPN or a bastion host, then run this kube-ha command again"
            ) from None
        return parsed


def parse_cluster_id(cluster_id: str) -> Cluster:
    _, _, subscription, _, group, *_, name = cluster_id.split("/")
    return Cluster(subscription, group, name)
