"""Access to a deployed cluster on the user's own servers."""

import atexit
from collections.abc import Collection, Iterable, Mapping
from functools import cached_property
from typing import Any

from kube_ha.hosts.fleet import Fleet, Host, Inventory
from kube_ha.hosts.ssh import HostError, Target
from kube_ha.node.hosts.release import Release
from kube_ha.operations.access.tunnel import Forwarding
from kube_ha.operations.base.object_store import Store
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.hosts.forwarding import SshForwarding
from kube_ha.operations.cluster import Cluster


class HostsCluster(Cluster):
    @cached_property
    def fleet(self) -> Fleet:
        hosts = [resource["outputs"] for resource in self.resources if resource["type"] == "hosts:index:Host"]
        if not hosts:
            raise RefusedError(f"cluster {self.name} has no hosts yet. Run `pulumi up` first")
        return fleet_of(hosts)

    def store(self) -> Store | None:
        return self.fleet.store

    def forwarding(self, host: str, port: int) -> Forwarding:
        return SshForwarding([entry.target for entry in self.fleet.control_plane], f"{host}:{port}")

    def absent_workers(self) -> Collection[str]:
        return [name for name, responds in self.fleet.each(self.fleet.workers, self._responds).items() if not responds]

    def _responds(self, host: Host) -> bool:
        try:
            self.fleet[host].call("status")
        except HostError:
            return False
        return True


def fleet_of(outputs: Iterable[Mapping[str, Any]]) -> Fleet:
    """Return the fleet for the decrypted outputs of one or more `Host` resources. Its sessions close at exit."""
    hosts = []
    for entry in outputs:
        release = Release.model_validate_json(entry["release"])
        hosts.append(
            Host(
                **release.model_dump(include={"name", "address", "role", "zone"}),
                member=bool(release.machine and release.machine.carries_member),
                # The ID is not computed again, because another version of kube-ha may encode a release differently.
                release=entry["revision"].partition("-")[0],
                target=Target.model_validate_json(entry["ssh"]),
            )
        )
    fleet = Fleet(Inventory(uid=release.uid, hosts=tuple(sorted(hosts, key=lambda host: host.name))))
    atexit.register(fleet.close)
    return fleet
