"""Self-managed control plane on the user's own servers."""

import asyncio
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

import pulumi

from kube_ha.components.base import ControlPlaneArgs
from kube_ha.components.hosts.self_managed import files as host_files
from kube_ha.components.hosts.self_managed import releases
from kube_ha.components.hosts.self_managed.resources import HOST, ROLLOUT, STORE_OBJECT, HostsResource
from kube_ha.components.hosts.self_managed.wrapping_keys import WrappingKeys, has_exposed_key
from kube_ha.components.inputs import unknown
from kube_ha.components.running_cluster import reveal
from kube_ha.components.self_managed import SelfManaged
from kube_ha.components.waiting import after
from kube_ha.control_plane import downloads, machine_document, published_programs
from kube_ha.control_plane.published_programs import Programs
from kube_ha.hosts import fleet, survey
from kube_ha.hosts.facts import ARCHITECTURES
from kube_ha.hosts.firewalls import advice
from kube_ha.hosts.ports import listening_ports
from kube_ha.hosts.removal import require_healthy_others
from kube_ha.hosts.rollout import observe
from kube_ha.hosts.ssh import HostError
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.release import STORE_CA, Bucket, HostRole
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.hosts import HostSettings, runs_member
from kube_ha.settings.rules import host_rules
from kube_ha.settings.self_managed import NetworkPlugin
from kube_ha.toolchain import cache
from kube_ha.toolchain.machines import bundle
from kube_ha.toolchain.machines.artifacts import Artifact

BOOT_SECONDS: Final = 180
"""Time that a component waits for SSH and cloud-init, because the same program may have just created the machines."""


class ControlPlane(SelfManaged):
    """A control plane on existing servers. Creation completes when every host is ready."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(name, args, opts)
        settings = self.settings
        self.member_addresses = {host.name: host.address for host in settings.hosts}
        self.host = host_rules.endpoint(settings)
        self.deployed_uid = str(args.deployed.outputs("random:index/randomId:RandomId", f"{name}-uid").get("hex", ""))
        self.absent: Sequence[str] = ()
        self.architectures = self.check_hosts()
        self.files = host_files.Files(args)
        self.agent = bundle.build(cache.root() / "agent", cloud="hosts")
        self.own_programs = Programs(self.agent, self.agent)
        self.reader: fleet.Fleet | None = None

        self.create_pki(exposes_recovery_keys=has_exposed_key(name, args.deployed))
        self.wrapping_keys = WrappingKeys(self.pki, args.deployed, self.child)
        store_ca = self.pki.ca_secret(self.pki.create_ca(STORE_CA, STORE_CA))
        self.secrets = pulumi.Output.all(**self.pki.secrets, **self.wrapping_keys.secrets, **{STORE_CA: store_ca})
        revisions = {host.name: self.create_host(host).revision for host in settings.hosts}
        self.to_save[host_files.SAVED] = self.files.to_save
        listed: pulumi.Output[Any] = pulumi.Output.secret([self.pki.uid, revisions])
        self.inventory = listed.apply(lambda values: self.list_hosts(*values).model_dump_json())
        self.rollout = self.create_rollout(revisions)
        finished: pulumi.Output[bool] = after(self.inventory, self.rollout.revision).apply(self.await_hosts)
        # Resolve the endpoint and the kubeconfig only after the API responds.
        self.finish(
            self.rollout.revision.apply(lambda _: self.host),
            self.pki.uid.apply(self.backup_location),
            finished=finished,
        )

    async def await_hosts(self, inventory: str) -> bool:
        """Wait for unhealthy hosts. The `Rollout` resource does so only in an update that changes it."""
        pod_network = self.settings.network_plugin is NetworkPlugin.REFERENCE
        with fleet.Fleet(fleet.Inventory.model_validate_json(inventory)) as hosts:
            return await self.waiter.until_finished(lambda: asyncio.to_thread(observe, hosts, pod_network=pod_network))

    def check_hosts(self) -> dict[str, str]:
        """Check all hosts before any resource changes. Return the CPU architecture of each host that exists already."""
        settings, args = self.settings, self.args
        if downloads.is_mocked():
            return dict.fromkeys(self.member_addresses, "amd64")
        wait_seconds = BOOT_SECONDS if args.parent and downloads.is_real_update() else 0
        outputs = {name: args.deployed.outputs(HOST, f"{self.name}-{name}") for name in self.member_addresses}
        installed = [(name, host["address"]) for name, host in outputs.items() if host.get("role") == HostRole.WORKER]
        result = survey.survey(settings, self.deployed_uid, wait_seconds=wait_seconds, installed=installed)
        problems = result.problems or self.replacement_problems()
        if problems:
            raise pulumi.RunError("\n".join([f"stack {self.name}:", *problems, "No host was changed."]))
        for warning in result.warnings:
            pulumi.warn(warning, self)
        if result.skipped:
            pulumi.info(f"These hosts are not known yet. The update checks them: {', '.join(result.skipped)}", self)
        if settings.backups.bucket is None:
            pulumi.warn("The backups exist only on the hosts. To keep a copy elsewhere, set backups.bucket.", self)
        self.absent = result.absent
        found = {name: ARCHITECTURES[facts.architecture] for name, facts in result.facts.items()}
        # Nothing is uploaded to an absent worker, so any architecture will do.
        return {**dict.fromkeys(self.absent, min(found.values(), default="amd64")), **found}

    def replacement_problems(self) -> list[str]:
        """Return why a member cannot be replaced now. Pulumi erases the old host before it installs the new host."""
        now, before = (
            saved.get(host_rules.SAVED_MEMBERS, {}) for saved in (host_rules.to_save(self.settings), self.args.saved)
        )
        replaced = host_rules.replaced_members(now, before)
        staying = [host for host in self.settings.hosts if host.name in before and host.name not in replaced]
        targets = [survey.target(self.settings, host) for host in staying]
        try:
            if replaced and not any(UNKNOWN in target.model_dump_json() for target in targets):
                require_healthy_others(targets, self.deployed_uid, replaced)
        except HostError as error:
            return [str(error)]
        return []

    def create_host(self, host: HostSettings) -> HostsResource:
        with self.versions.selected():
            files = self.files_of(host)
        # A host's release lists the addresses of other hosts, so one unknown address makes all releases unknown.
        is_known = files is not None and not any(
            UNKNOWN in text for text in (*self.member_addresses.values(), self.host)
        )

        def release(values: list[Any]) -> str:
            uid, secrets = values
            cluster = self.describe(uid, self.name, self.host, [self.host.partition(":")[0]])
            return releases.build(host, cluster, files or (), self.agent.sha256, secrets).model_dump_json()

        values = pulumi.Output.all(self.pki.uid, self.secrets)
        sources = {self.agent.sha256: str(self.agent.file), **{file.sha256: str(file.source) for file in files or ()}}
        inputs = {
            "address": host.address,
            "role": str(host.role),
            "etcdDevice": host.etcd_device or "",
            **({"absent": True} if host.name in self.absent else {}),
            "ssh": pulumi.Output.secret(survey.target(self.settings, host).model_dump_json()),
            "release": values.apply(release).apply(pulumi.Output.secret) if is_known else unknown(),
            # The paths differ between workstations, and a preview may not have the files.
            "sources": unknown() if pulumi.runtime.is_dry_run() else json.dumps(sources),
        }
        return HostsResource(HOST, f"{self.name}-{host.name}", inputs, self.child)

    def files_of(self, host: HostSettings) -> Sequence[Artifact] | None:
        settings = self.settings
        if host.name not in self.architectures:
            return None
        if host.role is HostRole.WORKER:
            version = self.args.workers_version or settings.kubernetes_version
            return self.files.get(self.architectures[host.name], version, settings.etcd.version)
        files = self.files.get(self.architectures[host.name], settings.kubernetes_version, settings.etcd.version)
        return None if files is None else [*files, *self.probe_files()]

    def list_hosts(self, uid: str, revisions: Mapping[str, str]) -> fleet.Inventory:
        settings = self.settings
        hosts = (
            fleet.Host(
                name=host.name,
                address=host.address,
                role=host.role,
                member=(member := runs_member(host, settings.hosts)),
                release=(revisions.get(host.name) or "").partition("-")[0],
                target=survey.target(settings, host),
                zone=host.failure_zone,
                ports=tuple(listening_ports(settings, host.role, member=member)),
                is_absent=host.name in self.absent,
            )
            for host in settings.hosts
        )
        return fleet.Inventory(uid=uid, hosts=tuple(hosts))

    def create_rollout(self, revisions: Mapping[str, pulumi.Output[str]]) -> HostsResource:
        settings, bucket = self.settings, self.settings.backups.bucket
        wrapping_key: pulumi.Output[str] = pulumi.Output.secret(self.wrapping_keys.shared)
        inputs = {
            "inventory": self.inventory,
            "revisions": revisions,
            "kubernetesVersion": settings.kubernetes_version,
            "size": machine_document.size(settings, self.topology, self.member_addresses).encode().decode(),
            "bucket": pulumi.Output.secret(Bucket(**bucket.model_dump()).model_dump_json() if bucket else ""),
            "wrappingKey": wrapping_key,
            "locked": self.topology.snapshots.locked,
            "podNetwork": settings.network_plugin is NetworkPlugin.REFERENCE,
            **({"skipChecks": list(settings.skip_checks)} if settings.skip_checks else {}),
            "firewall": advice.policy(settings).model_dump_json(),
        }
        # A destroy deletes this resource before any host, so protecting it protects the whole cluster.
        return HostsResource(ROLLOUT, self.name, inputs, pulumi.ResourceOptions(parent=self, protect=True))

    def backup_location(self, uid: str) -> str:
        bucket = self.settings.backups.bucket
        return f"{bucket.url}/clusters/{uid}" if bucket else f"{layout.STORE} on the etcd hosts"

    def attachments(self) -> Mapping[str, Any]:
        return {"cluster_name": self.name}

    def put_object(self, key: str, content: pulumi.Output[str], opts: pulumi.ResourceOptions) -> pulumi.CustomResource:
        inputs = {"inventory": self.inventory, "key": key, "content": content}
        # New settings or a new agent may be the repair that the rollout is waiting for.
        is_independent = self.resumes_rollout() or self.changes_only_programs()
        after_rollout = pulumi.ResourceOptions(depends_on=[] if is_independent else [self.rollout])
        return HostsResource(STORE_OBJECT, f"{self.name}-{key}", inputs, opts.merge(after_rollout))

    def changes_programs(self) -> bool:
        # The state does not show which program a failed update from 0.4.0 has uploaded.
        is_unknown = published_programs.SAVED not in self.args.saved and self.resumes_rollout()
        return is_unknown or super().changes_programs()

    def changes_only_programs(self) -> bool:
        """Return whether the same hosts get a new program that runs with the libraries that they have."""
        hosts = reveal(self.args.deployed.outputs(ROLLOUT, self.name).get("revisions", {})).keys()
        has_files = self.files.to_save.keys() <= self.args.saved.get(host_files.SAVED, {}).keys()
        return self.changes_programs() and hosts == self.member_addresses.keys() and has_files

    def resumes_rollout(self) -> bool:
        """Return whether the last update uploaded new releases to the same hosts, but did not finish its rollout."""
        deployed = self.args.deployed
        uploaded = {
            name: deployed.outputs(HOST, f"{self.name}-{name}").get("revision") for name in self.member_addresses
        }
        finished = reveal(deployed.outputs(ROLLOUT, self.name).get("revisions", {}))
        return bool(finished.keys() == uploaded.keys() and finished != reveal(uploaded))

    def get_object(self, bucket: str, key: str) -> bytes | None:
        # The key has the form clusters/<uid>/….
        self.reader = self.reader or fleet.Fleet(self.list_hosts(key.split("/")[1], {}))
        # The caller polls, and reports a rollout that makes no progress.
        with suppress(CloudError):
            return self.reader.store.get(key)[0]
        return None
