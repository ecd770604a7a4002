"""Run a control plane's final steps once its resources are up to date, and record the outcome in the state."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import pulumi

from kube_ha.components.inputs import unknown
from kube_ha.components.running_cluster import report, reported, reveal
from kube_ha.control_plane import downloads
from kube_ha.operations import steps
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.steps import Status, Step
from kube_ha.pulumi_sdk import invoke_async

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster


@dataclass(frozen=True, kw_only=True)
class StepsArgs:
    steps: Sequence[Step]
    recorded: Mapping[str, Any]
    """Outputs of this component in the last update."""
    cluster: Callable[[], Cluster]
    cluster_id: pulumi.Output[str]
    """A value that changes if the cluster is replaced, which opens all steps again."""
    kubeconfig: pulumi.Output[str]
    """The Output must get its value only after the machines run what was declared."""
    resources: Sequence[pulumi.Resource]
    versions: Mapping[str, str]


class Steps(pulumi.ComponentResource):
    """The component has no inputs, so Pulumi keeps its previous outputs if an update fails or is interrupted."""

    prepared: pulumi.Output[Any]
    """Output that resolves after the steps that come before workloads."""

    def __init__(self, name: str, args: StepsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(steps.TYPE, name, None, opts)
        self._name, self._args = name, args
        planned = args.cluster_id.apply(self._plan)
        self.prepared = finished = planned
        if downloads.is_real_update():
            self.prepared = self._then_run(planned, [step for step in args.steps if step.before_workloads])
            finished = self._then_run(self.prepared, [step for step in args.steps if not step.before_workloads])
        record = pulumi.Output.unsecret(finished.apply(self._record))
        versions = pulumi.Output.unsecret(args.kubeconfig.apply(lambda _: args.versions))
        self.register_outputs({"cluster": args.cluster_id, "steps": record, "versions": versions})

    def _plan(self, cluster_id: str) -> dict[str, str]:
        recorded = reveal(self._args.recorded)
        record = recorded.get("steps") if recorded.get("cluster") == cluster_id else None
        return steps.plan(self._args.steps, record or {})

    def _record(self, statuses: Mapping[str, str]) -> Any:
        record = {step.name: statuses[step.name] for step in self._args.steps if not step.repeats}
        actions = [step.action for step in self._args.steps if record.get(step.name) == Status.OPEN]
        if actions and pulumi.runtime.is_dry_run() and not downloads.is_mocked():
            pulumi.info(f"{self._name}: the update will try these open steps: {'; '.join(actions)}")
            # `pulumi up --plan` refuses an output that differs from the preview's.
            return unknown()
        return record

    def _then_run(self, before: pulumi.Output[dict[str, str]], listed: Sequence[Step]) -> pulumi.Output[dict[str, str]]:
        async def run(statuses: dict[str, str]) -> dict[str, str]:
            due = [step for step in listed if statuses[step.name] == Status.OPEN]
            if not due or (cluster := await self._updated_cluster()) is None:
                return statuses
            with reported(self._name):
                return statuses | {
                    step.name: str(await asyncio.to_thread(steps.attempt, step, cluster, report)) for step in due
                }

        return before.apply(run)

    async def _updated_cluster(self) -> Cluster | None:
        """Wait for the control plane's resources. Return None if Pulumi left one out, as with `--target`."""
        kubeconfig, listed = await self._args.kubeconfig.future(), self._args.resources
        ids = [await resource.id.future() for resource in listed if isinstance(resource, pulumi.CustomResource)]
        if not (kubeconfig and all(ids)):
            pulumi.warn(f"{self._name}: the final steps stay open, because this update left out some resources")
            return None
        resources = await asyncio.gather(*map(read, listed))
        return replace(self._args.cluster(), kubeconfig=kubeconfig, resources=resources)


async def read(resource: pulumi.Resource) -> Resource:
    """Return a resource of the current update, in the format of Pulumi's state."""
    urn = str(await resource.urn.future())
    found = reveal(await invoke_async("pulumi:pulumi:getResource", {"urn": urn}))
    kind = urn.split("::")[2].rpartition("$")[2]
    return {"urn": urn, "type": kind, "id": found["id"], "outputs": {"id": found["id"], **found["state"]}}
