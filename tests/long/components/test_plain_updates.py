"""A plain `pulumi up` on the emulated AWS does what `kube-ha up` does, without starting a command line."""

import json
import threading
from contextlib import contextmanager, suppress

import pytest

from kube_ha.node.backup.snapshots import Proof, Request, RequestKind, Response, SnapshotKeys
from kube_ha.node.base.cloud import NotFoundError
from kube_ha.operations.base.stack_state import outputs_of
from kube_ha.operations.clouds.aws import boot_files, obstacles
from kube_ha.operations.clouds.aws.store import AwsStore
from tests.support.cli.upgrade_stacks import NEWEST, OLDER
from tests.support.emulation.plain_updates import STACK_FILE, log_in, recorded, up, write_program
from tests.support.emulation.strict import strict_engine

pytestmark = pytest.mark.timeout(1800)

WITH_FAKE_API = """
import contextlib, json, pulumi
from unittest.mock import Mock
from kube_ha.operations.clouds.aws.cluster import AwsCluster

api = Mock(get=lambda _: {"items": []}, create=lambda manifest: pulumi.info(json.dumps(manifest["parameters"])))
AwsCluster.kubectl = lambda _: contextlib.nullcontext(api)
"""


@contextmanager
def responding_agent(store, uid, *, proven):
    keys, stopped = SnapshotKeys(uid), threading.Event()
    store.put(keys.proof("before"), Proof(time=0, machine="m", proven=proven, message="read", seconds=1).encode())

    def respond():
        while not stopped.wait(1):
            for kind in (RequestKind.SNAPSHOT, RequestKind.DRILL):
                with suppress(NotFoundError):
                    request = Request.model_validate_json(store.get(keys.request(kind))[0])
                    store.delete(keys.request(kind))
                    store.put(keys.response(kind), Response(id=request.id, snapshot="before").encode())

    thread = threading.Thread(target=respond)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def test_self_managed_cluster_gets_its_snapshot_and_loses_what_it_no_longer_uses(tmp_path, monkeypatch):
    with strict_engine(tmp_path, "small-aws") as engine:
        write_program(engine)
        aws = log_in(engine, monkeypatch)
        public = {"public": True, "cidrs": ["203.0.113.0/24"]}
        engine.configure({"kubernetesVersion": OLDER, "loadBalancer": public})
        assert "still open: pass the application checks" in up(engine)
        store = AwsStore(outputs_of(engine.resources(), "aws:s3/bucket:Bucket", engine.stack)["bucket"], aws)
        uid = outputs_of(engine.resources(), "kube-ha:index:Pki", engine.stack)["uid"]

        store.put(old := f"agent/{'0' * 64}.tar", b"")
        engine.configure({"loadBalancer": {}})
        assert "still open: pass the application checks" in up(engine)
        assert list(json.loads(store.get(boot_files.UNUSED)[0])) == [old]
        balancers = aws.client("elbv2").describe_load_balancers()["LoadBalancers"]
        assert [balancer["Scheme"] for balancer in balancers] == ["internal"]

        engine.configure({"kubernetesVersion": NEWEST})
        with responding_agent(store, uid, proven=False):
            assert "snapshot before failed its restore test" in up(engine, ok=False)
        with responding_agent(store, uid, proven=True):
            assert "before: restore test passed" in up(engine)


def test_eks_cluster_is_created_despite_old_logs_and_gets_its_storage_class(tmp_path, monkeypatch):
    with strict_engine(tmp_path, "dev-eks") as engine:
        write_program(engine)
        log_in(engine, monkeypatch).client("logs").create_log_group(logGroupName=obstacles.log_group(engine.stack))
        engine.env["KUBE_HA_VERIFY"] = "no"
        assert "still open: create the default StorageClass" in up(engine)

        write_program(engine, WITH_FAKE_API + STACK_FILE)
        engine.env["PULUMI_EXPERIMENTAL"] = "true"
        assert "will try these open steps" in engine.operate("preview", "--save-plan", "plan.json").output
        key = outputs_of(engine.resources(), "aws:kms/key:Key", engine.stack)["arn"]
        assert f'"kmsKeyId": "{key}"' in up(engine, "--plan", "plan.json")
        assert recorded(engine) == {"storage-class": "done", "application-checks": "skipped"}
