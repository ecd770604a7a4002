"""Helm, Traefik, Prometheus, MetalLB and Kyverno on three servers without workers. The tests run in order."""

import http.client
import json
import re
import threading
import time
from contextlib import closing, contextmanager

import pytest
import yaml

from kube_ha.local.linux import netns
from kube_ha.node.network import cni
from kube_ha.releases import NEWEST
from tests.support.hosts.fixtures import add_three
from tests.support.hosts.site import PREFIX
from tests.support.machines.stack import eventually
from tests.support.third_party import charts, images, objects
from tests.support.third_party.observing import assert_every_check_passes, assert_no_warning

pytestmark = pytest.mark.timeout(3600)

OLDER_PATCH = f"{NEWEST.minor}.{int(NEWEST.kubernetes.rpartition('.')[2]) - 1}"
ADDRESS = "10.210.1.100"
KUBE_PROXY = ("--namespace=kube-system", "--selector=k8s-app=kube-proxy")
MESH = {"type": "tuning"}
CONNECT_SECONDS = 2
"""TCP repeats a lost packet after 1 s. One can be lost when MetalLB moves the address before kube-proxy is ready."""
HANG_SECONDS = 10
"""A response needs processor time, which the pods share with all three servers."""


@pytest.fixture(scope="module", autouse=True)
def registry(site, tmp_path_factory):
    with images.served(images.first_week(), tmp_path_factory.mktemp("registry")):
        yield


def answers(address=ADDRESS):
    def request():
        with closing(http.client.HTTPConnection(address, timeout=CONNECT_SECONDS)) as connection:
            try:
                connection.connect()
                connection.sock.settimeout(HANG_SECONDS)
                connection.request("GET", "/")
                return connection.getresponse().read().decode() == objects.PAGE
            except OSError, http.client.HTTPException:
                return False

    return netns.run_inside(PREFIX, request)


def until(cluster, condition):
    def holds():
        time.sleep(2)
        return condition()

    eventually(holds, lambda: cluster.kubectl("get", "pods,services", "--all-namespaces", "--output=wide"), 300)


def await_application(cluster):
    until(cluster, lambda: all(answers() for _ in range(20)))


@contextmanager
def visitors(event):
    """Request the page up to five times a second, on new connections and without retries. Yield the failures' times."""
    durations, failures, stop, started = [], [], threading.Event(), time.monotonic()

    def visit():
        while not stop.wait(0.2):
            sent = time.monotonic()
            failures.extend([] if answers() else [round(time.monotonic() - started)])
            durations.append(time.monotonic() - sent)

    (thread := threading.Thread(target=visit)).start()
    try:
        yield failures
    finally:
        stop.set()
        thread.join()
        print(f"{event}: {len(failures)} of {len(durations)} requests failed, at these seconds: {failures}")
        print(f"the slowest request took {max(durations):.1f} s")


def addresses(cluster):
    return cluster.kubectl("get", "service/main", "--namespace=traefik", "--output=jsonpath={.status..ip}").split()


def targets(cluster):
    path = "/api/v1/namespaces/monitoring/services/main:80/proxy/api/v1/targets"
    return [entry["health"] for entry in json.loads(cluster.kubectl("get", f"--raw={path}"))["data"]["activeTargets"]]


def kyverno_refuses(cluster):
    """The namespace has no Pod Security level, so only Kyverno can refuse the pod."""
    request = ("run", "root", "--namespace=open", "--image=none", "--privileged", "--dry-run=server")
    return "disallow-privileged-containers" in cluster.kubectl(*request, fails=True)


def test_a_load_balancer_service_works_without_further_software(cluster):
    add_three(cluster)
    cluster.settings |= {
        "registries": images.REGISTRIES,
        "podSecurity": {"level": "baseline"},
        "kubernetesVersion": OLDER_PATCH,
    }
    cluster.up()
    del cluster.settings["kubernetesVersion"]
    assert cluster.kubectl("get", "pods", *KUBE_PROXY, "--output=jsonpath={..qosClass}").split() == ["Burstable"] * 3
    file = cluster["a"].root / cni.CONFIGURATION[1:]
    configuration = json.loads(file.read_text())
    file.write_text(json.dumps({**configuration, "plugins": [*configuration["plugins"], MESH]}))
    cluster.apply(*objects.shop(), *objects.traefik(), *objects.prometheus([host["address"] for host in cluster.hosts]))
    # The third node has no pod of Traefik, and would drop the requests.
    until(cluster, lambda: [answers(address) for address in addresses(cluster)] == [True, True])


def test_prometheus_has_a_local_volume_and_reaches_every_target(cluster):
    until(cluster, lambda: targets(cluster) == ["up"] * 6)
    assert "monitoring_main" in cluster.kubectl("get", "persistentvolumes", "--output=jsonpath={..local.path}")


def test_metallb_takes_over(cluster):
    charts.follow(cluster, "software.md", "MetalLB")
    (pool,) = re.findall(r"```yaml(.*?)```", charts.section("software.md", "MetalLB"), re.DOTALL)
    documents = list(yaml.safe_load_all(pool.replace("192.0.2.", "10.210.1.")))
    until(cluster, lambda: cluster.apply(*documents) is None)
    await_application(cluster)
    assert addresses(cluster) == [ADDRESS]


def test_every_check_passes_under_kyvernos_baseline_rules(cluster):
    others = (f"{name}Controller.enabled=false" for name in ("background", "cleanup", "reports"))
    charts.follow(cluster, "software.md", "Kyverno", f"--set={','.join(others)}", "--no-hooks")
    cluster.apply(objects.namespace("open", **{"pod-security.kubernetes.io/enforce": "privileged"}))
    until(cluster, lambda: kyverno_refuses(cluster))
    assert_every_check_passes(cluster)
    assert_no_warning(cluster)
    assert MESH in json.loads(cluster["a"].shell(f"cat {cni.CONFIGURATION}"))["plugins"]


def test_a_changed_flag_fails_no_request(cluster):
    cluster.settings["apiServer"] = {"extraArgs": {"service-account-extend-token-expiration": "true"}}
    with visitors("changed flag") as failures:
        assert "not tested" not in cluster.up().output
    assert failures == []


def test_the_application_answers_without_the_node_that_announced_it(cluster):
    name = cluster.kubectl("get", "servicel2statuses", "--all-namespaces", "--output=jsonpath={..status.node}")
    with visitors("lost node"):
        cluster[name].cut_power()
        await_application(cluster)
    cluster[name].boot()
    cluster.await_healthy()
    cluster.kubectl("wait", "pods", "--all", "--all-namespaces", "--for=condition=Ready", "--timeout=300s")
    await_application(cluster)


def test_a_patch_upgrade_fails_no_request(cluster):
    with visitors("patch upgrade") as failures:
        cluster.cli("upgrade", f"--to={NEWEST.kubernetes}")
    assert failures == []


def test_the_application_works_after_an_undelete(cluster):
    cluster.kubectl("delete", "namespace", "shop")
    assert not answers()
    cluster.cli("undelete", "--namespace=shop", "--yes")
    await_application(cluster)


def test_everything_works_after_a_restore(cluster):
    moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    time.sleep(2)
    cluster.kubectl("delete", "service/main", "--namespace=traefik")
    until(cluster, lambda: not answers())
    cluster.cli("restore", f"--at={moment}", "--yes")
    await_application(cluster)
    until(cluster, lambda: kyverno_refuses(cluster) and targets(cluster) == ["up"] * 6)
    assert_no_warning(cluster)
