"""Find a cluster's hosts in the Pulumi state."""

import json
from functools import cache

from kube_ha.cli.base import component_state
from kube_ha.cli.base.engine import Engine
from kube_ha.components.hosts.self_managed.resources import HOST
from kube_ha.hosts.fleet import Fleet
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.hosts.cluster import fleet_of


def open_fleet(engine: Engine) -> Fleet:
    """Return the cluster's hosts. They come from the `Host` resources, which are current even if a rollout failed."""
    hosts = [resource for resource in engine.resources() if resource["type"] == HOST]
    if not hosts:
        raise RefusedError(f"stack {engine.stack} has no hosts yet. Run `kube-ha up --stack {engine.stack}` first")
    return _open(engine, tuple((host["urn"], host["outputs"]["revision"]) for host in hosts))


@cache
def _open(engine: Engine, revisions: tuple[tuple[str, str], ...]) -> Fleet:
    exported = json.loads(engine.read("stack", "export", "--show-secrets", "--stack", engine.stack))
    resources = component_state.reveal_secrets(exported["deployment"]["resources"])
    inputs = {resource["urn"]: resource.get("inputs") for resource in resources}
    return fleet_of({**inputs[urn], "revision": revision} for urn, revision in revisions)
