"""`kube-ha monitor`: serves live dashboards and alerts for a local stack until Ctrl-C.

VictoriaMetrics scrapes, stores and displays the metrics, and vmalert evaluates the rules. Both use the same
configuration that `kube-ha monitoring` writes for a user's own Prometheus.
"""

import base64
import json
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

import yaml

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.status.monitoring import dump_documents
from kube_ha.components.local.self_managed import addresses
from kube_ha.monitoring import alerts, grafana, objects, scraping
from kube_ha.monitoring.dashboards import dashboards
from kube_ha.monitoring.scraping import Identity
from kube_ha.node.addons.monitoring import NAMESPACE
from kube_ha.node.balancers import haproxy
from kube_ha.node.base.machine import Proxy
from kube_ha.node.base.timeouts import AGENT_PORT
from kube_ha.node.base.waiting import attempts
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.stack import Settings
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import binary
from kube_ha.toolchain.progress import console, print_info

PORT: Final = alerts.MONITOR_PORT
ALERTS_PORT: Final = 8880
RETENTION: Final = "7d"
MEMORY: Final = "200MB"
TOKEN_SECONDS: Final = 30.0
START_SECONDS: Final = 30.0


def monitor(engine: Engine) -> int:
    """Run the monitoring servers until Ctrl-C.

    Raises:
        RefusedError: The stack is not local, a port is in use, or a server fails.
    """
    settings = configuration.load_settings(engine)
    if settings.cloud is not Cloud.LOCAL:
        raise RefusedError(
            f"`kube-ha monitor` works only on local stacks, and stack {engine.stack} is not a local stack. To"
            " write the configuration for your own Prometheus, run `kube-ha monitoring --stack"
            f" {engine.stack}`"
        )
    install_command = [sys.executable, "-m", "kube_ha.cli.toolchain", "tools", "--quiet", "victoria-metrics"]
    if subprocess.run(install_command, check=False).returncode != 0:
        return 1
    folder = environment.state() / f"monitor-{engine.stack}"
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    with admin_kubectl(engine) as kubectl:
        identity = create_reader_identity(kubectl, kubeconfig.admin_kubeconfig(engine), folder)
    write_configuration(settings, identity, folder)
    # Handle SIGTERM like Ctrl-C, so that the child processes are stopped too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with run_servers(folder, engine.stack) as programs:
        print_info(
            f"dashboards: http://127.0.0.1:{PORT}/vmui/#/dashboards\nalerts:    "
            f" http://127.0.0.1:{PORT}/vmui/#/rules\nPrometheus API for your own Grafana:"
            f" http://127.0.0.1:{PORT}\nMetrics are kept for {RETENTION} in {folder}. Press Ctrl-C to stop."
        )
        try:
            while all(program.poll() is None for program in programs):
                time.sleep(1)
        except KeyboardInterrupt:
            console.print("\nclosed")
            return 0
    raise RefusedError(f"a monitoring server exited unexpectedly. See the logs in {folder}")


def create_reader_identity(kubectl: Kubectl, admin_config: str, folder: Path) -> Identity:
    """Create the service account that reads metrics, and write its credentials to private files."""
    manifests = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects.identity()})
    kubectl.run("apply", "--server-side", "--force-conflicts", "--filename=-", typed=manifests)
    for _ in attempts(TOKEN_SECONDS, 0.5):
        if data := kubectl.get("secret", objects.READER, f"--namespace={NAMESPACE}").get("data"):
            break
    else:
        raise RefusedError(
            "Kubernetes did not create a token for the monitoring service account. Check that"
            " kube-controller-manager has a leader: `kubectl get lease -n kube-system kube-controller-manager`"
        )
    token, ca_certificate = (base64.b64decode(data[key]).decode() for key in ("token", "ca.crt"))
    config = yaml.safe_load(admin_config)
    config["users"][0]["user"] = {"token": token}
    files = {"kubeconfig": yaml.safe_dump(config), "token": token, "ca.crt": ca_certificate}
    for name, content in files.items():
        kubeconfig.write_private(folder / name, content)
    return Identity(*(str(folder / name) for name in files))


def write_configuration(settings: Settings, identity: Identity, folder: Path) -> None:
    topology = settings.topology
    kind = settings.load_balancer.kind
    port = haproxy.METRICS_PORT if kind is Proxy.HAPROXY else AGENT_PORT
    balancers = addresses.plan(settings.network.cidr, topology).balancers
    scrape_config = scraping.configuration(topology, identity)
    scrape_config["scrape_configs"].append(
        {
            "job_name": "kube-ha-balancer",
            "static_configs": [
                {
                    "targets": [f"{balancer.address}:{port}"],
                    "labels": {"machine": balancer.name, "zone": balancer.zone},
                }
                for balancer in balancers
            ],
        }
    )
    (folder / "prometheus.yaml").write_text(dump_documents([scrape_config]))
    (folder / "rules.yaml").write_text(dump_documents([alerts.rules(topology)]))
    pages = folder / "dashboards"
    pages.mkdir(exist_ok=True)
    for number, page in enumerate(dashboards(topology, balancers=kind if balancers else None)):
        (pages / f"{number}-{page.name}.json").write_text(json.dumps(grafana.vmui(page)))


def server_arguments(folder: Path, stack: str) -> Mapping[str, Sequence[str]]:
    """Return the command-line arguments of VictoriaMetrics and vmalert, which listen on loopback only.

    By default, both ignore the last 30 s of data, in case samples arrive late. Local samples are never late, so the
    arguments reduce this to 1 s and alerts fire sooner.
    """
    database, alerter = f"127.0.0.1:{PORT}", f"127.0.0.1:{ALERTS_PORT}"
    return {
        "victoria-metrics": (
            f"-httpListenAddr={database}",
            f"-storageDataPath={folder / 'data'}",
            f"-retentionPeriod={RETENTION}",
            f"-memory.allowedBytes={MEMORY}",
            f"-promscrape.config={folder / 'prometheus.yaml'}",
            f"-vmui.customDashboardsPath={folder / 'dashboards'}",
            f"-vmalert.proxyURL=http://{alerter}",
            "-search.latencyOffset=1s",
        ),
        "vmalert": (
            f"-httpListenAddr={alerter}",
            f"-rule={folder / 'rules.yaml'}",
            f"-datasource.url=http://{database}",
            f"-remoteWrite.url=http://{database}",
            f"-remoteRead.url=http://{database}",
            "-notifier.blackhole",
            "-rule.evalDelay=1s",
            # Drills use this label to find the alerts of their own stack.
            f"-external.label=stack={stack}",
        ),
    }


@contextmanager
def run_servers(folder: Path, stack: str) -> Iterator[Sequence[subprocess.Popen[bytes]]]:
    """Run VictoriaMetrics and vmalert for the duration of the `with` block.

    Raises:
        RefusedError: A port is in use, or a server does not start.
    """
    for port in (PORT, ALERTS_PORT):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                raise RefusedError(f"port {port} is already in use. Check whether another `kube-ha monitor` is running")
    programs = []
    with ExitStack() as exits:
        for (name, arguments), port in zip(server_arguments(folder, stack).items(), (PORT, ALERTS_PORT), strict=True):
            log = folder / f"{name}.log"
            server = exits.enter_context(run_process([str(binary(name)), *arguments], log))
            wait_until_healthy(server, port, name, log)
            programs.append(server)
        yield programs


@contextmanager
def run_process(command: Sequence[str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Run a process for the duration of the block. Stop it with SIGTERM so that it can flush its data."""
    with log.open("wb") as log_file, subprocess.Popen(command, stdout=log_file, stderr=log_file) as server:
        try:
            yield server
        finally:
            server.terminate()


def wait_until_healthy(server: subprocess.Popen[bytes], port: int, name: str, log: Path) -> None:
    for _ in attempts(START_SECONDS, 0.1):
        if is_healthy(port):
            return
        if server.poll() is not None:
            break
    last = log.read_text(errors="replace").splitlines()[-3:]
    raise RefusedError(f"{name} failed to start. Last lines of {log}:\n" + "\n".join(last))


def is_healthy(port: int) -> bool:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/health", timeout=1) as response:
            return bool(response.status == 200)
    except OSError, urllib.error.URLError:
        return False
