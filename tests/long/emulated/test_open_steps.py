"""The real engine keeps the record of a component's final steps. The cluster is a private AKS with a fake `az`."""

import json

from tests.support.emulation.plain_updates import recorded, up, write_program
from tests.support.emulation.strict import strict_engine

PROGRAM = """
import pulumi
from kube_ha.components.control_plane import ControlPlane
from kube_ha.operations.clouds.azure.cluster import AzureCluster

AzureCluster.require_real_service = lambda _: None
settings = {"controlPlane": "managed", "kubernetesVersion": os.environ["VERSION"]}
args = {"cloud": "azure", "scenario": "development", "region": "westeurope", "settings": settings}
cluster = ControlPlane("shop", args)
cluster.kubeconfig.apply(lambda _: open(os.environ["CALLS"], "a", buffering=1).write("workloads\\n"))
"""


def test_a_step_is_retried_until_it_has_succeeded_once(tmp_path):
    calls, az = tmp_path / "calls", tmp_path / "bin/az"
    az.parent.mkdir()
    az.touch(0o755)
    version = json.dumps({"exitCode": 0, "logs": json.dumps({"gitVersion": "v1.35.2", "items": []})})
    (tmp_path / "response").write_text(version)

    def refuse(pattern):
        calls.write_text("")
        az.write_text(
            f'#!/bin/sh\necho "$*" >> {calls}\n'
            f'case "$*" in {pattern}) echo refused >&2; exit 1;; esac\ncat {tmp_path}/response\n'
        )

    with strict_engine(tmp_path, "dev-aks") as engine:
        write_program(engine, PROGRAM)
        engine.env |= {"PATH": f"{az.parent}:{engine.env['PATH']}", "CALLS": str(calls), "VERSION": "1.35"}
        both_open = {"node-identities": "open", "application-checks": "open"}

        refuse("*")
        assert "shop: still open: block pods" in up(engine)
        assert recorded(engine) == both_open

        refuse("*apply*")
        assert "failed to block pods" in up(engine, ok=False)
        assert recorded(engine) == both_open
        assert "workloads" not in calls.read_text()

        refuse("nothing")
        engine.env["KUBE_HA_SKIP_STEPS"] = "application-checks"
        assert "created the network policy" in up(engine)
        assert calls.read_text().index("kubectl apply") < calls.read_text().index("workloads")

        refuse("*get-access-token*")
        engine.env |= {"KUBE_HA_SKIP_STEPS": "", "KUBE_HA_UPGRADE_CHECKS": "", "VERSION": "1.36"}
        assert "all checks for Kubernetes 1.36 passed" in up(engine)
        assert "kube-ha-node-identities" not in calls.read_text()
        assert recorded(engine) == {
            "node-identities": "done",
            "application-checks": "skipped",
            "node-pools-1.36": "open",
        }
