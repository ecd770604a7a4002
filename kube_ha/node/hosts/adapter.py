"""The agent's cloud adapter on the user's own servers."""

import shutil
from collections.abc import Collection
from contextlib import suppress

from kube_ha.node.backup import sealing
from kube_ha.node.base.cloud import AccessDeniedError, CloudError, Instance, KnownMachine, NotFoundError
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import StepError
from kube_ha.node.hosts import layout, switch
from kube_ha.node.hosts.commands import interface_with, run
from kube_ha.node.hosts.release import JOIN_TOKEN_KEY, OLDER_WRAPPING_KEYS, WRAPPING_KEY, HostRole, Release, Roster
from kube_ha.node.hosts.store import objects
from kube_ha.node.workers import bootstrap_token


class Hosts:
    """Objects are in the embedded store, and secrets are in the release. A replacement is a switch of release."""

    def __init__(self, release: Release, store: objects.Objects | None = None) -> None:
        self.release = release
        self._release_id = release.id
        self.store = store or objects.connect(release.address)
        self.get, self.put, self.delete = self.store.get, self.store.put, self.store.delete
        self.list, self.upload = self.store.list, self.store.upload

    def download(self, key: str, path: str) -> None:
        uploaded = next((file for file in self.release.files if file.key == key), None)
        if uploaded is None:
            self.store.download(key, path)
            return
        try:
            shutil.copyfile(layout.FILES / uploaded.sha256, path)
        except OSError as error:
            raise CloudError(f"{describe_error(error)}. To upload the file again, run `pulumi up`") from None

    def secret(self, name: str) -> bytes:
        if name == bootstrap_token.SECRET:
            return self.get(JOIN_TOKEN_KEY)[0]
        if name not in self.release.secrets:
            raise NotFoundError(f"a host with the role {self.release.role} does not have the secret {name}")
        return self.release.secrets[name].encode()

    def keep_secret(self, name: str, content: bytes) -> None:
        """Store a join token for all workers. kube-ha itself gives each worker its own token instead."""
        if name != bootstrap_token.SECRET:
            raise CloudError(f"the secret {name} cannot be changed on a host")
        self.put(JOIN_TOKEN_KEY, content)

    def wrap(self, content: bytes) -> bytes:
        return sealing.seal(content, self.secret(WRAPPING_KEY).decode())

    def unwrap(self, wrapped: bytes) -> bytes:
        for key in (self.secret(WRAPPING_KEY).decode(), *self.release.secrets.get(OLDER_WRAPPING_KEYS, "").split()):
            with suppress(AccessDeniedError):
                return sealing.unseal(wrapped, key)
        raise AccessDeniedError(
            f"{self.release.name} lacks the wrapping key of an object in the store. During a key rotation, this lasts"
            " until the host is updated. Otherwise, run `pulumi up`"
        )

    def instance(self) -> Instance:
        release, wanted = self.release, self._release_id
        with suppress(FileNotFoundError):
            wanted = entry.release if (entry := Roster.read().at(release.address)) else wanted
        return Instance(
            id=self._release_id,
            group=release.name,
            machine=release.name,
            zone=release.zone,
            address=release.address,
            template=self._release_id,
            desired_template=wanted,
        )

    def find_machines(self, names: Collection[str]) -> dict[str, KnownMachine]:
        roster = Roster.read()
        return {
            host.name: KnownMachine(host.name, frozenset([host.address]), host.role is HostRole.WORKER)
            for host in (*roster.leaving, *roster.hosts)
            if host.name in names
        }

    def replace_me(self, reason: str) -> None:
        """Switch to the wanted release. If the host already runs it, this is a repair and ends in a reboot."""
        wanted = self.instance().desired_template
        try:
            switch.request(wanted, reboot=wanted == self._release_id)
        except (OSError, StepError) as error:
            raise CloudError(f"cannot switch to release {wanted}: {describe_error(error)}") from None

    def attach_volume(self) -> str:
        """Return the device with this cluster's label, or else `etcdDevice`. Device names can change at a reboot."""
        label = layout.disk_label(self.release.uid)
        return run("blkid", "--label", label, check=False).strip() or self.release.etcd_device

    def take_address(self, address: str) -> None:
        try:
            interface_with(address)
        except StepError as error:
            raise CloudError(str(error)) from None

    def route(self, cidr: str, via: str | None = None) -> None:
        """Do nothing, because the overlay needs no route for each node (`network.py`)."""

    def routes(self) -> dict[str, str]:
        return {}

    def unroute(self, cidr: str, via: str) -> None:
        """Do nothing. See `route`."""

    def blackhole(self, cidr: str) -> None:
        """Do nothing, because the whole pod range is routed to the overlay."""

    def report(
        self, *, ready: bool, phase: str, message: str, certificate_days: float | None, concerns: Collection[str]
    ) -> None:
        """Do nothing. The workstation reads the agent's status endpoint."""

    def ending(self) -> bool:
        return False

    def stay(self) -> None:
        """Do nothing, because nothing terminates a host."""

    def let_go(self) -> None:
        """Do nothing, because nothing terminates a host."""
