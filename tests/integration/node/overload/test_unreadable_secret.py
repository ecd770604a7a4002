import json

import pytest

from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.healing import unreadable_objects
from kube_ha.node.overload import etcd_reader
from tests.support import api_server
from tests.support.agent.processes import eventually


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    folder = tmp_path_factory.mktemp("encrypting")
    provider = {"secretbox": {"keys": [{"name": "current", "secret": "A" * 43 + "="}]}}
    header = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration"}
    (folder / "keys").write_text(
        json.dumps(header | {"resources": [{"resources": ["secrets"], "providers": [provider]}]})
    )
    with api_server.running(folder, f"--encryption-provider-config={folder}/keys") as running:
        yield running


def test_secret_that_cannot_be_decrypted_is_named_in_full(api, context, monkeypatch):
    monkeypatch.setattr(unreadable_objects, "newest_pod_log", lambda *_: (api.folder / "api.log").read_text())
    key, check = f"/registry/secrets/default/{'long' * 60}", unreadable_objects.UnreadableObjects()
    with etcd_reader.connect(context) as connection:
        connection.call("etcdserverpb.KV/Put", field(1, key.encode()) + field(2, b"k8s:enc:aescbc:v1:lost:\1\2"))
    eventually(lambda: check.check(context) or context.warnings, "it warns")
    assert f"cannot read {key} in etcd" in context.warnings[unreadable_objects.SUBJECT]
