"""A platform that was written for 0.4.0 has only `CloudCommands`."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from kube_ha.cli.clouds.cloud_commands import CloudCommands
from kube_ha.operations import older_platforms
from kube_ha.operations.cluster import Cluster
from kube_ha.operations.keys import client_checks
from kube_ha.platforms.registry import CLOUDS, Cloud
from kube_ha.settings.authorities import AuthoritySettings


class Commands(CloudCommands):
    rotates_worker_groups = True

    def store(self, engine):
        return (engine.cluster, engine.resources()[0]["outputs"]["bucket"])


@pytest.fixture(autouse=True)
def platform(monkeypatch):
    monkeypatch.setattr(older_platforms, "CLOUDS", {"toy": replace(CLOUDS[Cloud.AWS], commands=Commands, cluster=None)})


def test_update_opens_the_store_through_the_commands():
    resources = [{"outputs": {"bucket": "backups"}}]
    cluster = Cluster(name="shop", stack="prod", settings=SimpleNamespace(cloud="toy"), resources=resources)
    assert cluster.store() == ("shop", "backups")


def test_rotation_honours_the_capabilities_of_the_commands():
    risks = client_checks.worker_risks(lambda with_groups: ["grouped"] * with_groups, "toy", AuthoritySettings())
    assert list(risks) == []
