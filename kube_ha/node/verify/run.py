"""Test a cluster as an application uses it. The workstation and the agents both run this code."""

import json
import secrets
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from itertools import count
from typing import Any, Final

from kube_ha.node.addons import local_storage
from kube_ha.node.addons.storage_class import default_class_names
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.client import Client
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.containerd import SANDBOX_IMAGE
from kube_ha.node.verify import objects, probe, probe_image, probe_pod, starting, tasks
from kube_ha.node.verify.patience import Patience, reconnection_deadline
from kube_ha.node.verify.results import Check, Outcome, Result
from kube_ha.node.verify.starting import Obstacle, Snapshot
from kube_ha.node.verify.target import Target, choose, exclusion
from kube_ha.node.verify.tasks import Site, Task

KINDS: Final = "deployments,pods,services,networkpolicies,persistentvolumeclaims"
WATCH: Final = "--timeout=4s"
ON_NODE: Final = (Check.LOGS, Check.EXEC, *tasks.CHECKS)
"""The checks that need the test pods of a Node."""
DISK_SECONDS: Final = 60.0
"""Time that a cloud gets to detach and delete the test volume."""


class Verification:
    """One run of the checks. `items` can replace `kubectl get` for lists, and takes the same arguments."""

    def __init__(
        self,
        kubectl: Client,
        target: Target,
        progress: Callable[[str], None] = lambda _: None,
        items: Callable[..., list[dict[str, Any]]] | None = None,
    ) -> None:
        self._items = items or (lambda *words: list(_parse(kubectl("get", *words, "--output=json"))["items"]))
        self._has_cheap_reads = items is not None
        self._kubectl, self._target, self._progress = kubectl, target, progress
        self.node_count = 0
        self._use_new_namespace()

    def _use_new_namespace(self) -> None:
        self.namespace = f"kube-ha-verify-{secrets.token_hex(4)}"
        self.is_deleted = True
        """Whether the namespace does not exist, or its deletion has been requested."""
        self._scope = f"--namespace={self.namespace}"
        self._pending: list[Mapping[str, Any]] = []
        self._create_error = ""
        self._keeps_volumes = self._has_disk = False
        self._reconnected_at = 0.0

    def run(self) -> list[Result]:
        """Run the checks, and request the deletion of their objects. Raises `ApiError` if the API does not answer."""
        target = self._target
        found = self._run_with(target.image or probe_image.IMAGE)
        if not target.image and (refused := _refused_pods(found)):
            # A node of an older release lacks the image, and a policy may allow only images from a registry.
            self._use_new_namespace()
            if _refused_pods(with_folders := self._run_with("")) < refused:
                found = with_folders
        skipped = self._target.skipped
        return [
            *(result for result in found if result.check not in skipped),
            *(Result(check, "", Outcome.NOT_APPLICABLE, "it is skipped") for check in sorted(skipped)),
        ]

    def _run_with(self, image: str) -> list[Result]:
        self._target = replace(self._target, image=image)
        try:
            return list(self._checks())
        finally:
            self._delete()

    def _checks(self) -> Iterator[Result]:
        target = self._target
        self._sweep()
        all_nodes = self._read("nodes")
        # A managed cluster may hide its metrics.
        with suppress(ApiError):
            self._reconnected_at = reconnection_deadline(self._kubectl("get", "--raw=/metrics/slis"))
        chosen, self.node_count = choose(all_nodes, target), len(all_nodes)
        for node in all_nodes:
            if (reason := exclusion(node, target)) and (not target.nodes or nodes.name(node) in target.nodes):
                yield from self._without_pods(Result(Check.PODS, nodes.name(node), Outcome.NOT_APPLICABLE, reason))
        if not chosen:
            yield Result(Check.VOLUME, "", Outcome.NOT_APPLICABLE, "no node may run a test pod")
            return
        no_volume = self._why_no_volume()
        # Applications use their volumes on workers.
        volume_node = chosen[0] if target.nodes else min(chosen, key=nodes.has_agent)
        self._pending = [
            # The volume takes longest.
            *(() if no_volume else objects.for_volume(volume_node, target)),
            *objects.for_nodes(chosen, target),
        ]
        self._progress(f"starting test pods on {len(chosen)} nodes")
        apps = {app: nodes.name(node) for index, node in enumerate(chosen) for app in _apps(index)}
        snapshot, obstacles = self._await_pods(list(apps), target.patience_seconds)
        # The volume's pod would not start on such a node either, and waiting for it would delay a rollback.
        broken = {apps[app] for app, obstacle in obstacles.items() if not obstacle.is_deliberate}
        sites = []
        for index, name in enumerate(map(nodes.name, chosen)):
            if obstacle := next((obstacles[app] for app in _apps(index) if app in obstacles), None):
                yield from self._without_pods(obstacle.result(Check.PODS, name))
            else:
                yield Result(Check.PODS, name, Outcome.PASSED)
                sites.append(_site(snapshot, index, name))
        if sites:
            self._progress("testing the network, Services, DNS and the API")
            # A machine that is down can still be listed as Ready, and must not make the checks of other Nodes fail.
            doubtful = {*target.excluded, *map(nodes.name, chosen)} - {site.node for site in sites}
            yield from self._from_pods(sites, [n for n in all_nodes if nodes.name(n) not in doubtful], snapshot)
        if no_volume:
            yield Result(Check.VOLUME, "", Outcome.NOT_APPLICABLE, no_volume)
        elif sites and nodes.name(volume_node) not in broken:
            yield self._volume()
        else:
            is_deliberate = all(obstacle.is_deliberate for obstacle in obstacles.values())
            yield Result(Check.VOLUME, "", Outcome.NOT_APPLICABLE if is_deliberate else Outcome.NOT_RUN, "no pod runs")

    @staticmethod
    def _without_pods(pods: Result) -> Iterator[Result]:
        yield pods
        outcome = Outcome.NOT_RUN if pods.outcome is Outcome.FAILED else pods.outcome
        yield from (Result(check, pods.node, outcome, "no test pod runs") for check in ON_NODE)

    def _read(self, *arguments: str) -> list[dict[str, Any]]:
        patience = Patience(self._target.patience_seconds / 3)
        while True:
            try:
                return self._items(*arguments)
            except ApiError:
                if not patience.wait():
                    raise

    def _sweep(self) -> None:
        if names := objects.left_behind(self._read("namespaces", f"--selector={objects.LABEL}")):
            with suppress(ApiError):
                self._kubectl("delete", "namespaces", *names, "--wait=false")

    def _why_no_volume(self) -> str:
        if Check.VOLUME in self._target.skipped:
            return "skipped"
        classes = self._read("storageclasses")
        names = default_class_names(classes)
        defaults = [item for item in classes if item["metadata"]["name"] in names]
        if not defaults:
            return "there is no default StorageClass"
        # Kubernetes uses the newest default.
        default = max(defaults, key=lambda item: item["metadata"]["creationTimestamp"])
        self._keeps_volumes = default.get("reclaimPolicy") == "Retain"
        is_manual = default["provisioner"] == "kubernetes.io/no-provisioner"
        self._has_disk = not is_manual and default["provisioner"] != local_storage.PROVISIONER
        return "the default StorageClass does not create volumes" if is_manual else ""

    def _create(self) -> None:
        """Create the objects. After an error that is not a policy's decision, the next call tries again."""
        if not self._pending:
            return
        items = [objects.namespace(self.namespace, self._target), *self._pending]
        options = ("--server-side", "--validate=false", "--filename=-", self._scope)
        self.is_deleted = False
        try:
            self._kubectl("apply", *options, stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
        except ApiError as error:
            self._create_error = str(error)
            if not starting.DENIED.search(self._create_error):
                return
        self._pending = []

    def _await_pods(self, apps: Sequence[str], seconds: float) -> tuple[Snapshot, dict[str, Obstacle]]:
        """Wait for the pods of these Deployments. Return the last state, and the obstacle of each missing pod."""
        patience, image = Patience(seconds), self._target.image or SANDBOX_IMAGE
        for attempt in count():
            self._create()
            snapshot = Snapshot(self._read(KINDS, self._scope), self._create_error)
            obstacles = {app: obstacle for app in apps if (obstacle := snapshot.obstacle(app, image))}
            if all(obstacle.is_deliberate for obstacle in obstacles.values()):
                return snapshot, obstacles
            events = Snapshot(self._read("events", self._scope) if attempt else ())
            if all(obstacle.is_deliberate or events.keeps_failing(app) for app, obstacle in obstacles.items()):
                break
            # The rest of a text can have the names of new pods.
            state = {app: obstacle.text.partition(":")[0] for app, obstacle in obstacles.items()}
            if not patience.wait(state, at_least_until=self._reconnected_at):
                break
            if not self._has_cheap_reads:
                # One process that watches costs less than many that poll, and the pods need the processors to start.
                with suppress(ApiError):
                    self._kubectl("wait", "deployments", *obstacles, "--for=condition=Available", WATCH, self._scope)
        for app, obstacle in obstacles.items():
            if warning := events.last_warning(app):
                obstacles[app] = replace(obstacle, text=f"{obstacle.text}. Last event: {warning}")
        return snapshot, obstacles

    def _from_pods(self, sites: list[Site], all_nodes: Sequence[nodes.Node], snapshot: Snapshot) -> Iterator[Result]:
        target = self._target
        refused = {
            Check.POLICY: snapshot.missing("NetworkPolicy", objects.POLICY),
            Check.SERVICES: snapshot.missing("Service", sites[0].server_name),
        }
        omitted = {*target.skipped, *(check for check, obstacle in refused.items() if obstacle)}

        def test(site: Site) -> dict[Task, str] | Obstacle:
            planned = [task for task in tasks.plan(site, sites, all_nodes, target) if task.check not in omitted]
            return self._run_tasks(site, planned)

        pool = ThreadPoolExecutor(2 * len(sites))
        try:
            logs, tests = pool.map(self._logs, sites), pool.map(test, sites)
            outcomes = {site.node: outcome for site, outcome in zip(sites, tests, strict=True)}
            yield from logs
        finally:
            # After an interrupt, the threads end when they see that the namespace is deleted.
            pool.shutdown(wait=False)
        errors = {node: outcome for node, outcome in outcomes.items() if isinstance(outcome, dict)}
        for node, outcome in outcomes.items():
            if isinstance(outcome, Obstacle):
                yield outcome.result(Check.EXEC, node)
                is_deliberate = outcome.is_deliberate or Check.EXEC in target.skipped
                kind = Outcome.NOT_APPLICABLE if is_deliberate else Outcome.NOT_RUN
                yield from (Result(check, node, kind, "it needs `kubectl exec`") for check in tasks.CHECKS)
            else:
                yield Result(Check.EXEC, node, Outcome.PASSED)
        for result in tasks.judge(errors, outcomes.keys() - errors.keys(), target):
            obstacle = refused.get(result.check)
            yield obstacle.result(result.check, result.node) if obstacle else result

    def _logs(self, site: Site) -> Result:
        patience = Patience(self._target.patience_seconds)
        while True:
            try:
                if probe.STARTED in self._kubectl(
                    "logs", site.client, f"--container={probe_pod.CONTAINER}", self._scope
                ):
                    return Result(Check.LOGS, site.node, Outcome.PASSED)
                error = "a line that the pod has written is missing"
            except ApiError as exception:
                error = starting.quote(str(exception))
            if Check.LOGS in self._target.skipped or self.is_deleted or not patience.wait():
                obstacle = self._disruption(site) or Obstacle(f"a pod's log cannot be read: {error}")
                return obstacle.result(Check.LOGS, site.node)

    def _disruption(self, site: Site) -> Obstacle | None:
        """Tell an evicted pod from a kubelet that cannot be reached."""
        with suppress(ApiError):
            return Snapshot(self._items(KINDS, self._scope)).disruption(site.client)
        return None

    def _run_tasks(self, site: Site, planned: Sequence[Task]) -> dict[Task, str] | Obstacle:
        """Return each task's error, or why no command runs in the pod. Rules and names take a moment to appear."""
        patience = Patience(self._target.patience_seconds / 2)
        errors: dict[Task, str] = {}
        pending = list(planned)
        while True:
            try:
                errors |= self._exec(site, pending)
            except ApiError as error:
                if starting.DENIED.search(str(error)):
                    return starting.refusal(str(error))
                if Check.EXEC in self._target.skipped or self.is_deleted or not patience.wait():
                    return self._disruption(site) or Obstacle(f"`kubectl exec` fails: {starting.quote(str(error))}")
                continue
            pending = [task for task in pending if not tasks.is_settled(task, errors[task], self._target)]
            late = [task for task in pending if tasks.awaits_a_watch(task, errors[task])]
            # Another kind of failure does not go away, so a rollback must not wait.
            deadline = self._reconnected_at if late == pending else 0.0
            if not pending or self.is_deleted or not patience.wait(len(pending), at_least_until=deadline):
                return errors | dict.fromkeys(late if time.monotonic() < self._reconnected_at else (), tasks.UNDECIDED)

    def _exec(self, site: Site, planned: Sequence[Task]) -> dict[Task, str]:
        command = probe_pod.command(
            "test", json.dumps({index: task.call for index, task in enumerate(planned)}), image=self._target.image
        )
        output = self._kubectl("exec", site.client, f"--container={probe_pod.CONTAINER}", self._scope, "--", *command)
        errors = _parse(output)
        return {task: probe.coded(**errors[str(index)]) for index, task in enumerate(planned)}

    def _volume(self) -> Result:
        self._progress("waiting for a volume")
        # A cloud creates and attaches a disk without any change to the pod.
        snapshot, obstacles = self._await_pods([objects.VOLUME], 2 * self._target.patience_seconds)
        claim = snapshot.find("PersistentVolumeClaim", objects.VOLUME)
        if claim is None and (refusal := snapshot.missing("PersistentVolumeClaim", objects.VOLUME)):
            return refusal.result(Check.VOLUME, "")
        if (obstacle := obstacles.get(objects.VOLUME)) is None:
            return Result(Check.VOLUME, "", Outcome.PASSED)
        if claim and claim["status"].get("phase") != "Bound":
            event = "".join(obstacle.text.partition(". Last event")[1:])
            obstacle = replace(obstacle, text=f"a claim got no volume{event}")
        node = (snapshot.pod(objects.VOLUME) or {"spec": {}})["spec"].get("nodeName")
        text = f"{obstacle.text} (on {node})" if node else obstacle.text
        return replace(obstacle, text=text, advice=None).result(Check.VOLUME, "")

    def _delete(self) -> None:
        if self.is_deleted:
            return
        self._progress("deleting the test pods")
        if self._keeps_volumes:
            with suppress(ApiError):
                for name in self._volume_names():
                    self._kubectl("patch", name, '--patch={"spec":{"persistentVolumeReclaimPolicy":"Delete"}}')
        with suppress(ApiError):
            self._kubectl("delete", "namespace", self.namespace, "--wait=false", "--ignore-not-found")
            self.is_deleted = True
            # The namespace controller would start only after 5 s.
            self._kubectl("delete", "deployments,persistentvolumeclaims", "--all", "--wait=false", self._scope)

    def _volume_names(self) -> list[str]:
        query = f'{{.items[?(@.spec.claimRef.namespace=="{self.namespace}")].metadata.name}}'
        names = self._kubectl("get", "persistentvolumes", f"--output=jsonpath={query}").split()
        return [f"persistentvolume/{name}" for name in names]

    def await_disk(self) -> list[str]:
        """Wait until the test volume is gone, unless it is a folder on a node. Return it if it still exists.

        Only the running cluster can delete a cloud's disk. After a destroy, the disk would remain and cost money.
        """
        patience, remaining = Patience(DISK_SECONDS), []
        with suppress(ApiError):
            while self._has_disk and (remaining := self._volume_names()) and patience.wait():
                pass
        return remaining

    def await_deletion(self) -> list[str]:
        """Wait until the namespace and its volume are gone. Return the objects that still exist."""
        patience, lookup = Patience(self._target.patience_seconds), ("--ignore-not-found", "--output=name")
        remaining = [f"namespace/{self.namespace}"]
        while self.is_deleted:
            with suppress(ApiError):
                remaining = self._kubectl("get", "namespace", self.namespace, *lookup).split() or self._volume_names()
            if not remaining or not patience.wait(remaining):
                break
        return remaining


def _refused_pods(found: Sequence[Result]) -> int:
    return sum(result.check is Check.PODS and result.is_refused for result in found)


def _apps(index: int) -> tuple[str, str]:
    return objects.client(index), objects.server(index)


def _site(snapshot: Snapshot, index: int, node: str) -> Site:
    client, server = (snapshot.pod(app) or {} for app in _apps(index))
    client_service, server_service = (
        (snapshot.find("Service", app) or {}).get("spec", {}).get("clusterIP", "") for app in _apps(index)
    )
    address = server["status"]["podIP"]
    return Site(node, client["metadata"]["name"], client_service, address, server_service, objects.server(index))


def _parse(output: str) -> dict[str, Any]:
    """Parse the JSON object in kubectl's output. Azure's `command invoke` puts warnings before it."""
    try:
        return dict(json.JSONDecoder().raw_decode(output, output.index("{"))[0])
    except ValueError:
        raise ApiError(f"kubectl's output is not complete JSON: {starting.quote(output)}") from None
