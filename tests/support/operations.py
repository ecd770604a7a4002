"""A `Cluster` whose API and store are given by the test."""

from contextlib import nullcontext
from dataclasses import dataclass
from typing import Any

from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.cluster import Cluster
from kube_ha.settings.stack import load
from tests.support.program.stacks import as_engine_config, config_of


@dataclass(frozen=True, kw_only=True)
class FakeCluster(Cluster):
    api: Any = None
    objects: Any = None

    def connect(self):
        if self.api is None:
            raise RefusedError("no API access")
        return nullcontext(self.api)

    def storage(self):
        return ClusterStorage("uid", self.objects)


def fake_cluster(stack, *, waits=True, **fields):
    settings = load(as_engine_config(config_of(stack))).model_copy(update={"wait_for_machines": waits})
    return FakeCluster(name=stack, stack=stack, settings=settings, kubeconfig="unused", **fields)
