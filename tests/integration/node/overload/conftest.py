import socket

import pytest

from kube_ha.node.configuration import Configuration, Overload
from kube_ha.node.etcd.client.grpc import Connection
from kube_ha.node.overload import etcd_reader
from tests.support.agent.recorded import only_master


@pytest.fixture(scope="module")
def api(private_api):
    return private_api


@pytest.fixture
def context(tmp_path, api, monkeypatch):
    """A protected control plane node with 2 GiB of memory, whose API server and etcd are real."""
    result = only_master(tmp_path)
    api.reached_by(result, monkeypatch)
    result.configuration = Configuration(overload=Overload(protect=True, data_limit_mb=32))
    (result.paths.root / "proc").mkdir(exist_ok=True)
    (result.paths.root / "proc/meminfo").write_text("MemTotal: 2097152 kB\n")

    def connect(_):
        connected = socket.create_connection(("127.0.0.1", api.etcd_port))
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return Connection(connected)

    monkeypatch.setattr(etcd_reader, "connect", connect)
    return result
