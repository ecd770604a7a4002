"""The checks that apply to every running cluster: its nodes, and an application with a volume."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from kube_ha.cli.acceptance.application import Application, worker_group
from kube_ha.cli.acceptance.cluster import WAIT_SECONDS, Cluster
from kube_ha.cli.acceptance.engine import RecordingEngine
from kube_ha.cli.acceptance.lifecycle import Checks
from kube_ha.cli.acceptance.steps import CheckError, Step, check_step
from kube_ha.cli.checks import verify
from kube_ha.control_plane.verification import target_for
from kube_ha.node.kubernetes.api import nodes
from kube_ha.settings.stack import Settings


class ClusterChecks(Checks):
    """The checks of EKS, AKS and GKE, and the base of the checks of a self-managed cluster."""

    kept: tuple[str, ...] = ("cluster:Cluster", ":ManagedCluster", ":NodeGroup", ":AgentPool", ":NodePool")
    not_tested: Sequence[str] = ("failures and upgrades of the control plane, which the cloud runs", "backups")

    def __init__(self, engine: RecordingEngine) -> None:
        self.engine, self.settings = engine, engine.settings
        self.cluster = Cluster(engine)
        self.changes = self.changes_for(self.settings)

    @staticmethod
    def changes_for(settings: Settings) -> Mapping[str, Any]:
        """Return the settings that the change step applies to a stack."""
        groups = [group.model_dump(mode="json", by_alias=True, exclude_unset=True) for group in settings.workers]
        return {"workers": [*groups, worker_group(settings.topology.zones[0])]}

    def close(self) -> None:
        self.cluster.close()

    def after_create(self) -> Iterator[Step]:
        started = time.monotonic()
        observed = self.cluster.wait_until_settled("the new cluster is healthy")
        yield check_step("nodes", started, f"the cluster is healthy, and all {len(observed.nodes)} Nodes are Ready")
        yield self.verify()

    def verify(self) -> Step:
        started = time.monotonic()
        report = verify.run_checks(self.cluster.kubectl, target_for(self.settings), lambda _: None)
        if problems := [*verify.failure_lines(report.results), *report.left_behind]:
            raise CheckError("\n".join(["`kube-ha verify` failed, or left objects behind:", *problems]))
        return check_step("verify", started, verify.conclusion(report), "kube-ha verify")

    def around_change(self, change: Callable[[], Step]) -> Iterator[Step]:
        yield change()
        yield from self.check_application()

    def check_application(self) -> Iterator[Step]:
        started = time.monotonic()
        application = Application(self.cluster)
        application.deploy()
        yield check_step("application", started, "a pod on the new workers wrote to its volume")
        yield from self.disturb(application)
        started = time.monotonic()
        application.grow()
        application.remove()
        yield check_step("volume", started, "the volume grew, and was deleted with its claim")

    def disturb(self, application: Application) -> Iterator[Step]:
        """Take the application's worker away, in each way that the platform supports."""
        drained = nodes.name(application.node)
        options = ("--ignore-daemonsets", "--delete-emptydir-data", f"--timeout={WAIT_SECONDS:.0f}s")
        yield self.move(application, "drain", lambda: self.cluster.kubectl.run("drain", drained, *options))
        self.cluster.kubectl.run("uncordon", drained)

    def move(self, application: Application, title: str, event: Callable[[], object]) -> Step:
        application.wait_for_workers()
        started, before = time.monotonic(), nodes.name(application.node)
        event()
        application.follow()
        return check_step(
            title, started, f"the pod moved from {before} to {nodes.name(application.node)} with its data"
        )
