"""Measure the memory that a real API server and etcd need for their data, and compare it with the budget."""

import re
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

from kube_ha.node.overload import budget
from kube_ha.node.overload.usage import LAST_RESORT
from tests.support import api_server

FREE_FORM = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
DEFINITION = {
    "metadata": {"name": "reports.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "reports", "kind": "Report"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": FREE_FORM}],
    },
}
RESULT = {"policy": "require-labels", "result": "pass", "message": "validation rule 'check-for-labels' passed"}
REPORT = {"apiVersion": "example.com/v1", "kind": "Report", "results": [RESULT] * 500}
MAPS = "/api/v1/namespaces/default/configmaps"


def measure(api):
    """Return the live heap of the API server and of etcd after a garbage collection, and the size of the database."""
    for _ in range(2):
        api.kubectl.read_text("/debug/pprof/heap", gc="1")
        urllib.request.urlopen(f"http://127.0.0.1:{api.etcd_port}/debug/pprof/heap?gc=1").close()
    with urllib.request.urlopen(f"http://127.0.0.1:{api.etcd_port}/metrics") as response:
        etcd, heap = response.read().decode(), "go_memstats_heap_alloc_bytes"
    pages = ((api.kubectl.read_text("/metrics"), heap), (etcd, heap), (etcd, "etcd_mvcc_db_total_size_in_use_in_bytes"))
    return [float(re.search(rf"(?m)^{name} (\S+)", page)[1]) for page, name in pages]


@pytest.mark.parametrize(
    ("path", "content", "count"),
    [
        (MAPS, {"data": {"content": "x" * 1_000_000}}, 100),
        (MAPS, {"data": {"content": "x" * 100}}, 4000),
        ("/apis/example.com/v1/namespaces/default/reports", REPORT, 300),
    ],
    ids=["large", "small", "custom"],
)
def test_data_at_the_limit_fits_the_api_servers_budget(tmp_path, monkeypatch, path, content, count):
    monkeypatch.setenv("ETCD_ENABLE_PPROF", "true")
    with api_server.running(tmp_path) as api, ThreadPoolExecutor(4) as pool:
        api.kubectl.write("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", DEFINITION)
        api.kubectl("wait", "--for=condition=Established", "crd/reports.example.com")
        before = measure(api)
        assert all(
            pool.map(
                lambda n: api.kubectl.write("POST", path, {"metadata": {"name": f"o{n}"}, **content}), range(count)
            )
        )
        api.kubectl.count(path)
        server, etcd, stored = ((after - earlier) / count for earlier, after in zip(before, measure(api), strict=True))
    print(f"\nbytes for each object: {stored:,.0f} stored, {server:,.0f} in the API server, {etcd:,.0f} in etcd")
    print(f"the empty API server's heap: {before[0] / budget.MIB:.0f} MiB")
    assert server < max(budget.MEMORY_PER_STORED_BYTE * stored, budget.MEMORY_PER_OBJECT / LAST_RESORT)
