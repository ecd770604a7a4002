"""Code that all self-managed control planes share."""

from collections.abc import Sequence
from functools import cached_property
from pathlib import Path

import pulumi

from kube_ha.components.base import ControlPlane, report_settings_errors
from kube_ha.components.configuration import APPLIED, Configuration, ConfigurationArgs
from kube_ha.components.pki import Pki, PkiArgs
from kube_ha.components.waiting import Waiter, after
from kube_ha.control_plane import machine_document, probe, published_programs
from kube_ha.control_plane.configuration.build import SUMMARY, UserConfiguration, saved_summary
from kube_ha.control_plane.published_programs import Programs
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.node.base.machine import PodSecurity
from kube_ha.node.kubernetes.pod_security import first_configuration
from kube_ha.settings import pod_security
from kube_ha.settings.state import immutable
from kube_ha.toolchain import cache
from kube_ha.toolchain.machines.artifacts import Artifact


class SelfManaged(ControlPlane):
    """Base class of self-managed control planes.

    A subclass sets `member_addresses`, calls `create_pki()`, creates its other resources, and calls `finish()`.
    """

    own_programs: Programs | None = None
    """kube-ha's own programs, which machines update in place."""
    program_uploads: Sequence[pulumi.Resource] = ()
    balancer_count: int = 0

    @cached_property
    def versions(self) -> StackVersions:
        """The versions to select while the machines' files are looked up or downloaded."""
        return self.args.versions or StackVersions(self.settings, self.args.saved)

    @cached_property
    def waiter(self) -> Waiter:
        return Waiter(self.name, self)

    @property
    def first_pod_security(self) -> PodSecurity | None:
        return pod_security.first(self.settings.pod_security, self.args.saved)

    def create_pki(self, *, exposes_recovery_keys: bool = False) -> None:
        args = PkiArgs(
            authorities=self.settings.authorities,
            keys=self.settings.keys,
            protect=True,
            is_running=bool(self.args.saved),
            exposes_recovery_keys=exposes_recovery_keys,
        )
        self.pki = Pki(self.name, args, opts=self.child)

    def probe_files(self) -> Sequence[Artifact]:
        """Return the user's health check script (`loadBalancer.probe`) as a file to install on the control plane nodes.

        The result is empty if no script is configured.
        """
        with report_settings_errors(self.name):
            return probe.artifacts(self.settings.load_balancer.probe)

    def size_file(self, route_tables: Sequence[str] = ()) -> Path:
        """Write the desired cluster size to a file, and return the file's path.

        The file holds the machine count, the etcd members and the etcd version. The caller uploads the file to the
        stack's bucket, where the machines read it.
        """
        size = machine_document.size(self.settings, self.topology, self.member_addresses)
        return size.model_copy(update={"route_tables": tuple(route_tables)}).write(cache.root() / "agent")

    def describe(self, uid: str, bucket: str, host: str, names: Sequence[str]) -> machine_document.Cluster:
        """Return the part of the machine configuration that is the same on all machines.

        `names` are the subject alternative names of the API server's certificate.
        """
        return machine_document.Cluster(
            name=self.name,
            uid=uid,
            bucket=bucket,
            endpoint=host,
            certificate_names=tuple(names),
            member_addresses=self.member_addresses,
            settings=self.settings,
            topology=self.topology,
            first_pod_security=self.first_pod_security,
            first_protection=self.settings.overload.first_protection(self.args.saved),
        )

    def put_object(self, key: str, content: pulumi.Output[str], opts: pulumi.ResourceOptions) -> pulumi.CustomResource:
        """Create an object with secret content in the stack's bucket. Machines must not be able to write `key`."""
        raise NotImplementedError

    def get_object(self, bucket: str, key: str) -> bytes | None:
        """Return the current content of a JSON object that an agent writes, or None if it does not exist."""
        raise NotImplementedError

    def changes_programs(self) -> bool:
        """Return whether machines may run other programs than the published ones, also after a failed update."""
        names = (name for _, name in self.args.deployed.resources)
        return self.own_programs is not None and self.own_programs.differ_from(self.args.saved, names)

    def apply_configuration(self, host: pulumi.Output[str]) -> pulumi.Output[str] | None:
        """Roll out the settings that machines apply in place. Return an Output that resolves after the rollout.

        Return None if the stack has only ever used the configuration and the programs with which its machines boot.
        """
        args, applied = self.args, self.args.saved.get(APPLIED, "")
        protect = self.settings.overload.first_protection(args.saved)
        first = UserConfiguration(
            first_configuration(self.first_pod_security, protect=protect), pod_security=args.configuration.pod_security
        )
        # A caller that builds this class from settings alone passes an empty configuration, and keeps its level.
        has_first_level = self.settings.pod_security.enforced == self.first_pod_security
        is_first = (
            has_first_level
            and self.settings.overload.protect == protect
            and args.configuration in (first, UserConfiguration())
        )
        if is_first and not (self.changes_programs() or applied or args.attempted_revision):
            return None
        rollout = Configuration(
            self.name,
            ConfigurationArgs(
                configuration=first if is_first else args.configuration,
                topology=self.topology,
                uid=self.pki.uid,
                secret=self.pki.secrets["bootstrap-token"],
                attempted=args.attempted_revision,
                applied=applied,
                bucket=host.apply(lambda _: self.attachments().get("bucket_name", "")),
                put=self.put_object,
                get=self.get_object,
                is_replacing=lambda: self.waiter.is_waiting,
                programs=self.own_programs,
                has_first_worker_program=bool(self.own_programs and self.own_programs.has_first_worker(args.saved)),
                uploads=self.program_uploads,
                balancers=self.balancer_count,
            ),
            opts=self.child,
        )
        self.to_save |= {APPLIED: rollout.recorded, SUMMARY: saved_summary(args.configuration)}
        self.waiter.expect_settings(rollout.applied)
        return rollout.applied

    def finish(
        self,
        host: pulumi.Output[str],
        backups: pulumi.Output[str],
        *,
        usable: pulumi.Input[bool] = True,
        finished: pulumi.Input[bool] = True,
    ) -> None:
        """Set the component's outputs.

        Args:
            host: The API server's host:port. It should get its value only after the machines exist.
            usable: Resolves when the user's resources may use the API.
            finished: Resolves when all machines run what the update declared.
        """
        self.endpoint = pulumi.Output.concat("https://", host)
        self.kubeconfig = self.pki.kubeconfig(self.name, host)
        self.backups = backups
        self.to_save |= self.versions.to_save()
        if self.own_programs:
            self.to_save[published_programs.SAVED] = self.own_programs.to_save(self.args.saved)
        if self.pki.has_derived_keys:
            self.to_save[immutable.KEY] = immutable.DERIVED_KEYS
        # The state gets these outputs even if the machines or the new settings fail, because commands need them then.
        self.complete()
        applied = self.apply_configuration(host)
        self.endpoint, self.kubeconfig = after(self.endpoint, usable, applied), after(self.kubeconfig, usable, applied)
        self.settled_kubeconfig = after(self.kubeconfig, finished)
        """The kubeconfig for steps that need all machines to be up to date."""

    def steps_inputs(self) -> tuple[pulumi.Output[str], pulumi.Output[str]]:
        return self.pki.uid, self.settled_kubeconfig
