"""Create, update and delete each type of the provider's resources. Inputs are strings, most of them JSON."""

import json
import secrets
from collections.abc import Mapping
from typing import Any, ClassVar, Final

from kube_ha.hosts import install, survey, workers
from kube_ha.hosts.firewalls.apply import Firewalls
from kube_ha.hosts.firewalls.rules import Policy
from kube_ha.hosts.fleet import Fleet, FleetPool, Inventory
from kube_ha.hosts.nodes import Nodes
from kube_ha.hosts.rollout import Goal, Rollout
from kube_ha.hosts.ssh import HostError, Ssh, Target, UnreachableError
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.release import HostRole, Release
from kube_ha.node.kubernetes import host_configuration

Inputs = Mapping[str, Any]

FORGET: Final = "KUBE_HA_FORGET_UNREACHABLE_HOSTS"
"""Environment variable that lets a destroy continue without the hosts that do not respond."""
FLEETS: Final = FleetPool()


class Kind:
    replacing: ClassVar[tuple[str, ...]] = ()
    """Inputs whose change deletes the resource and creates it again."""
    ignored: ClassVar[tuple[str, ...]] = ()
    """Inputs whose change alone causes no update."""

    def is_missing(self, inputs: Inputs) -> bool:
        """Return whether the resource needs an update although its inputs are unchanged."""
        return False

    def apply(self, inputs: Inputs, old: Inputs | None, reporter: Reporter) -> dict[str, Any]:
        """Create or update the resource, and return its outputs."""
        raise NotImplementedError

    def delete(self, inputs: Inputs, reporter: Reporter) -> None:
        """Do nothing by default, because deleting the hosts deletes the store."""


class HostKind(Kind):
    """A host with an uploaded release. The input `absent` marks a dead worker, whose return is then a change."""

    replacing = ("address", "role", "etcdDevice")
    ignored = ("sources",)

    def is_missing(self, inputs: Inputs) -> bool:
        if inputs.get("absent"):
            return False
        with Ssh(Target.model_validate_json(inputs["ssh"])) as ssh:
            return not install.is_installed(ssh, Release.model_validate_json(inputs["release"]))

    def apply(self, inputs: Inputs, old: Inputs | None, reporter: Reporter) -> dict[str, Any]:
        release = Release.model_validate_json(inputs["release"])

        shown: set[str] = set()

        def progress(text: str) -> None:
            if reporter.cancelled.is_set():
                raise HostError("cancelled. To resume the upload, run `pulumi up`")
            if text not in shown:
                shown.add(text)
                reporter.progress(text)

        if not inputs.get("absent"):
            with Ssh(Target.model_validate_json(inputs["ssh"])) as ssh:
                install.install(ssh, release, json.loads(inputs["sources"]), progress)
        # A new value makes the rollout run, also after a reinstallation with an unchanged release.
        return {"revision": f"{release.id}-{secrets.token_hex(4)}"}

    def delete(self, inputs: Inputs, reporter: Reporter) -> None:
        try:
            with Ssh(Target.model_validate_json(inputs["ssh"])) as ssh:
                install.uninstall(ssh, Release.model_validate_json(inputs["release"]))
        except UnreachableError as error:
            reporter.warn(
                f"kube-ha was not removed from {inputs['address']}, which may still have the cluster's keys. If that"
                f" host returns, run `sudo {layout.RESET}` on it. The error was: {error}"
            )


def firewall_policy(inputs: Inputs) -> Policy:
    return Policy.model_validate_json(inputs.get("firewall", "{}"))


class RolloutKind(Kind):
    """The running cluster."""

    def is_missing(self, inputs: Inputs) -> bool:
        inventory = Inventory.model_validate_json(inputs["inventory"])
        return Firewalls(firewall_policy(inputs), inventory.hosts).are_outdated(inventory.present)

    def apply(self, inputs: Inputs, old: Inputs | None, reporter: Reporter) -> dict[str, Any]:
        goal = Goal(
            size=inputs["size"],
            bucket=inputs["bucket"],
            wrapping_key=inputs["wrappingKey"],
            locked=inputs["locked"],
            pod_network=inputs["podNetwork"],
            skipped_checks=inputs.get("skipChecks", ()),
            firewall=firewall_policy(inputs),
            kubernetes_version=inputs.get("kubernetesVersion", ""),
        )
        previous = Inventory.model_validate_json(old["inventory"]).hosts if old else ()
        with FLEETS.borrow(inputs["inventory"]) as fleet:
            Rollout(fleet, goal, reporter).run(is_first=old is None, previous=previous)
        return {"revision": secrets.token_hex(8)}

    def delete(self, inputs: Inputs, reporter: Reporter) -> None:
        """Refuse a destroy that would only forget the hosts, for example because the VPN is down.

        A dead worker does not show that, and has none of the cluster's data.
        """

        def connection_error(target: Target) -> str:
            try:
                Ssh(target).close()
            except UnreachableError as error:
                return str(error)
            return ""

        listed = Inventory.model_validate_json(inputs["inventory"]).hosts
        hosts = [host for host in listed if host.role is not HostRole.WORKER]
        errors = list(filter(None, Fleet.each(hosts, lambda host: connection_error(host.target)).values()))
        if errors and not survey.is_set(FORGET):
            advice = f"No host was changed. To destroy the stack and leave these hosts as they are, set {FORGET}=yes"
            raise HostError("\n".join([*errors, advice]))


class StoreObjectKind(Kind):
    """An object in the embedded store. Workers get their own copy of the objects that they read."""

    ignored = ("inventory",)

    def apply(self, inputs: Inputs, old: Inputs | None, reporter: Reporter) -> dict[str, Any]:
        key, content = inputs["key"], inputs["content"].encode()
        with FLEETS.borrow(inputs["inventory"]) as fleet:
            fleet.store.put(key, content)
            if key.startswith(host_configuration.PREFIX):
                workers.give(fleet, fleet.workers, key, content)
            if key == host_configuration.WORKING:
                # The settings may have given the kubelets a `resolvConf` that works.
                Nodes(fleet).restart_failing_dns()
        return {"revision": secrets.token_hex(8)}


KINDS: Final[Mapping[str, Kind]] = {"Host": HostKind(), "Rollout": RolloutKind(), "StoreObject": StoreObjectKind()}
