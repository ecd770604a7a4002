"""`make monitor`: dashboards and alerts of a local stack on live data, in a browser, until Ctrl-C.

VictoriaMetrics scrapes, stores and shows, vmalert judges the rules: what `make monitoring` writes for a team's own
Prometheus is what runs here.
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

from kube_ha.cli import configuration, kubeconfig
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.monitoring import documents
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.way_in import administrator
from kube_ha.components.local.self_managed import addresses
from kube_ha.components.registry import Cloud
from kube_ha.monitoring import alerts, grafana, objects, scraping
from kube_ha.monitoring.dashboards import dashboards
from kube_ha.monitoring.scraping import Identity
from kube_ha.node.balancers import haproxy
from kube_ha.node.boot.machine import Proxy
from kube_ha.node.health import AGENT_PORT
from kube_ha.node.kubernetes.monitoring import NAMESPACE
from kube_ha.settings.stack import Settings
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import binary
from kube_ha.toolchain.progress import console, say

PORT: Final = alerts.MONITOR_PORT
ALERTS_PORT: Final = 8880
KEPT: Final = "7d"
MEMORY: Final = "200MB"
TOKEN_SECONDS: Final = 30.0
START_SECONDS: Final = 30.0


def monitor(engine: Engine) -> int:
    """Run until Ctrl-C; the exit status.

    Raises:
        RefusedError: the stack is in a cloud, a port is taken, or something does not start.
    """
    settings = configuration.settings(engine)
    if settings.cloud is not Cloud.LOCAL:
        raise RefusedError(
            f"stack {engine.stack} is not on this machine: `make monitoring` writes what Prometheus reads"
        )
    get = [sys.executable, "-m", "kube_ha.toolchain", "tools", "--quiet", "victoria-metrics"]
    if subprocess.run(get, check=False).returncode != 0:
        return 1
    folder = environment.state() / f"monitor-{engine.stack}"
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    with administrator(engine) as kubectl:
        identity = identify(kubectl, kubeconfig.of(engine), folder)
    write(settings, identity, folder)
    # Its programs end with it on other signals than Ctrl-C too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with running(folder, engine.stack) as programs:
        say(
            f"dashboards: http://127.0.0.1:{PORT}/vmui/#/dashboards\n"
            f"alerts:     http://127.0.0.1:{PORT}/vmui/#/rules\n"
            f"Prometheus' API, for a Grafana of yours: http://127.0.0.1:{PORT}\n"
            f"Data of {KEPT} stay in {folder}. Ctrl-C ends it."
        )
        try:
            while all(one.poll() is None for one in programs):
                time.sleep(1)
        except KeyboardInterrupt:
            console.print("\nclosed")
            return 0
    raise RefusedError(f"it ended by itself; the logs in {folder} say why")


def identify(kubectl: Kubectl, administrators: str, folder: Path) -> Identity:
    """Make the account that may read metrics, and have its token as files that only their owner reads."""
    manifests = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects.identity()})
    kubectl.run("apply", "--server-side", "--force-conflicts", "--filename=-", typed=manifests)
    end = time.monotonic() + TOKEN_SECONDS
    while not (data := kubectl.get("secret", objects.READER, f"--namespace={NAMESPACE}").get("data")):
        if time.monotonic() > end:
            raise RefusedError("Kubernetes makes no token for the monitoring account: no controller manager leads")
        time.sleep(0.5)
    token, authority = (base64.b64decode(data[key]).decode() for key in ("token", "ca.crt"))
    known = yaml.safe_load(administrators)
    known["users"][0]["user"] = {"token": token}
    files = {"kubeconfig": yaml.safe_dump(known), "token": token, "ca.crt": authority}
    for name, content in files.items():
        kubeconfig.write_private(folder / name, content)
    return Identity(*(str(folder / name) for name in files))


def write(settings: Settings, identity: Identity, folder: Path) -> None:
    """Write the configuration of the two programs."""
    topology = settings.topology
    kind = settings.load_balancer.kind
    port = haproxy.METRICS_PORT if kind is Proxy.HAPROXY else AGENT_PORT
    balancers = addresses.plan(settings.network.cidr, topology).balancers
    scraped = scraping.configuration(topology, identity)
    scraped["scrape_configs"].append(
        {
            "job_name": "kube-ha-balancer",
            "static_configs": [
                {
                    "targets": [f"{one.address}:{port}"],
                    "labels": {"machine": one.name, "zone": one.zone},
                }
                for one in balancers
            ],
        }
    )
    (folder / "prometheus.yaml").write_text(documents([scraped]))
    (folder / "rules.yaml").write_text(documents([alerts.rules(topology)]))
    pages = folder / "dashboards"
    pages.mkdir(exist_ok=True)
    for number, page in enumerate(dashboards(topology, balancers=kind if balancers else None)):
        (pages / f"{number}-{page.name}.json").write_text(json.dumps(grafana.vmui(page)))


def commands(folder: Path, stack: str) -> Mapping[str, Sequence[str]]:
    """The two programs, reachable from this machine alone.

    By default both look at what is half a minute old, in case that data come late. Here they do not, and alerts would.
    """
    database, judge = f"127.0.0.1:{PORT}", f"127.0.0.1:{ALERTS_PORT}"
    return {
        "victoria-metrics": (
            f"-httpListenAddr={database}",
            f"-storageDataPath={folder / 'data'}",
            f"-retentionPeriod={KEPT}",
            f"-memory.allowedBytes={MEMORY}",
            f"-promscrape.config={folder / 'prometheus.yaml'}",
            f"-vmui.customDashboardsPath={folder / 'dashboards'}",
            f"-vmalert.proxyURL=http://{judge}",
            "-search.latencyOffset=1s",
        ),
        "vmalert": (
            f"-httpListenAddr={judge}",
            f"-rule={folder / 'rules.yaml'}",
            f"-datasource.url=http://{database}",
            f"-remoteWrite.url=http://{database}",
            f"-remoteRead.url=http://{database}",
            "-notifier.blackhole",
            "-rule.evalDelay=1s",
            # By which a drill knows the alerts of its own stack.
            f"-external.label=stack={stack}",
        ),
    }


@contextmanager
def running(folder: Path, stack: str) -> Iterator[Sequence["subprocess.Popen[bytes]"]]:
    """Both, for as long as the block lasts. Raises `RefusedError` with the end of what one said that did not start."""
    for port in (PORT, ALERTS_PORT):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                raise RefusedError(f"port {port} of this machine is taken: another `make monitor`?")
    programs = []
    with ExitStack() as exits:
        for (name, arguments), port in zip(commands(folder, stack).items(), (PORT, ALERTS_PORT), strict=True):
            log = folder / f"{name}.log"
            started = exits.enter_context(process([str(binary(name)), *arguments], log))
            await_answer(started, port, name, log)
            programs.append(started)
        yield programs


@contextmanager
def process(command: Sequence[str], log: Path) -> Iterator["subprocess.Popen[bytes]"]:
    """Ends with the block, and writes its data before."""
    with log.open("wb") as said, subprocess.Popen(command, stdout=said, stderr=said) as started:
        try:
            yield started
        finally:
            started.terminate()


def await_answer(started: "subprocess.Popen[bytes]", port: int, name: str, log: Path) -> None:
    """Until it serves."""
    end = time.monotonic() + START_SECONDS
    while not answers(port):
        if started.poll() is not None or time.monotonic() > end:
            last = log.read_text(errors="replace").splitlines()[-3:]
            raise RefusedError(f"{name} does not start; {log} ends with:\n" + "\n".join(last))
        time.sleep(0.1)


def answers(port: int) -> bool:
    """Whether a program says that it is well."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/health", timeout=1) as answer:
            return bool(answer.status == 200)
    except (OSError, urllib.error.URLError):
        return False
