"""Operate a stack with booted machines through `pulumi` commands alone, and compare each exit status with the truth."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any, Final

from kube_ha import releases
from kube_ha.cli.acceptance.cluster import Cluster
from kube_ha.cli.acceptance.engine import VARIABLES
from kube_ha.cli.acceptance.steps import CheckError, Step, check_step
from kube_ha.cli.acceptance.traffic import traffic
from kube_ha.cli.clouds.aws.restored_volumes import claim_of
from kube_ha.node.base.cloud import Stage
from kube_ha.node.boot.cloud_init import AGENT_UNIT
from kube_ha.node.clouds.aws_groups import to_group
from kube_ha.node.kubernetes.api import nodes
from tests.emulation.providers.aws import debian_images
from tests.emulation.providers.aws.debian_images import Fault
from tests.emulation.runs import booted
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.project import REPOSITORY, read_stack_config
from tests.emulation.runs.region.loop import Region

OLDER, NEWER = sorted(releases.KUBERNETES.values(), key=releases.order)[-2:]
WORKER: Final = {"workers[0].name": "general", "workers[0].count": "1"}
RELEASE_VARIABLE: Final = "KUBE_HA_RELEASE_FOLDER"
"""Names the previous release's XDG_CACHE_HOME, which has its machines' files, and its code in the folder `source`."""
SILENT: Final = "no agent is reporting"


class Operator:
    def __init__(self, engine: Engine, region: Region) -> None:
        self.engine, self.region = engine, region

    def set(self, settings: Mapping[str, str]) -> None:
        for path, value in settings.items():
            self.engine.read("config", "set", "--path", f"kube-ha:{path}", value)

    def use_image(self, fault: Fault) -> None:
        self.set({"machines.image": debian_images.faulty_image_id(fault)})

    def revert_image(self) -> None:
        self.engine.read("config", "rm", "kube-ha:machines")

    def pulumi(self, *arguments: str, interrupt_at: str = "") -> tuple[int, str]:
        """Return a command's exit status and output. Press Ctrl-C once the output contains `interrupt_at`."""
        engine, lines = self.engine, []
        with subprocess.Popen(
            [engine.pulumi, *arguments, "--stack", engine.stack, "--yes", "--suppress-progress"],
            cwd=engine.repository, env={**engine.env, **VARIABLES},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        ) as process:  # fmt: skip
            for line in process.stdout or ():
                lines.append(line)
                if ":ControlPlane " in line:
                    print(line, end="", file=sys.stderr, flush=True)
                if interrupt_at and interrupt_at in line:
                    interrupt_at = ""
                    process.send_signal(signal.SIGINT)
        self.region.check()
        return process.returncode, "".join(lines)

    def up(self, title: str, *, error: str = "", interrupt_at: str = "", policies: bool = True) -> Step:
        """Run `pulumi up`. It must fail with `error`, or leave all machines ready and up to date."""
        started = time.monotonic()
        status, output = self.pulumi("up", *(["--policy-pack=policy"] if policies else []), interrupt_at=interrupt_at)
        diagnostics = output.rpartition("Diagnostics:")[2]
        require(
            (status != 0) == bool(error) and error in diagnostics, f"{title}: exit status {status}\n{output[-9000:]}"
        )
        require(not json.loads(self.engine.read("stack", "export"))["deployment"].get("pending_operations"), title)
        if not error:
            self.require_finished()
        reason = next((line.strip() for line in diagnostics.splitlines() if error and error in line), "")
        return check_step(title, started, f"exit status {status}  {reason}")

    def require_finished(self) -> None:
        for group in map(to_group, self.region.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]):
            staying = [entry for entry in group.instances if entry.stage is not Stage.LEAVING]
            is_current = all(entry.stage is Stage.SERVING and not entry.is_outdated for entry in staying)
            require(is_current and len(staying) == group.size, f"`pulumi up` succeeded too early: {group}")
            for machine in () if group.is_workers else (self.region.machines[entry.id] for entry in staying):
                log = machine.run("journalctl", f"--unit={AGENT_UNIT}", "--output=cat")
                require(" ready, ready: " in log, f"`pulumi up` succeeded before {machine} was ready:\n{log[-2000:]}")
        claims = map(claim_of, self.region.aws("ec2", "describe_volumes")["Volumes"])
        disks = [claim for claim in claims if claim.startswith("kube-ha-verify-")]
        require(not disks, f"`pulumi up` left the disks of its checks, which a destroy would not delete: {disks}")

    def instances(self, *, workers: bool = False) -> frozenset[str]:
        machines = list(self.region.machines.values())
        return frozenset(machine.instance.id for machine in machines if machine.instance.worker == workers)

    def require_alarm(self) -> None:
        """Require data for the alarm about new machines. The emulator does not evaluate alarms."""
        aws = self.region.aws
        (alarm,) = (a for a in aws("cloudwatch", "describe_alarms")["MetricAlarms"] if "-launches" in a["AlarmName"])
        metric: dict[str, Any] = {key: alarm[key] for key in ("Namespace", "MetricName", "Dimensions")}
        require(bool(aws("cloudwatch", "list_metrics", **metric)["Metrics"]), "no agent has raised the alarm")

    def destroy(self) -> Iterator[Step]:
        self.set({"deletionProtection": "false"})
        # The policy pack refuses a stack without deletion protection.
        yield self.up("unprotect", policies=False)
        started = time.monotonic()
        status, output = self.pulumi("destroy")
        require(status == 0, output[-9000:])
        require(not (left := list(booted.leftover_ids(self.region.aws))), f"destroy left {', '.join(left)}")
        yield check_step("destroy", started, f"exit status {status}")


def require(condition: bool, message: str) -> None:
    if not condition:
        raise CheckError(message)


def control_plane(operator: Operator) -> Iterator[Step]:
    yield operator.up("create")
    first = operator.instances()
    operator.set({"etcd.heartbeatMs": "100", "etcd.electionMs": "1100"})
    yield operator.up("Ctrl-C", error="cancel", interrupt_at="waiting for its turn")
    yield operator.up("good roll")
    rolled = operator.instances() - first
    require(len(rolled) == len(first), "the roll did not replace every machine")
    operator.use_image(Fault.NO_AWS_CLI)
    yield operator.up("bad image", error="its agent has not started")
    operator.require_alarm()
    yield operator.up("up again", error="its agent has not started")
    operator.revert_image()
    yield operator.up("revert")
    require(len(rolled - operator.instances()) == 1, "the bad image and its revert must cost exactly one machine")
    yield from operator.destroy()


def workers(operator: Operator) -> Iterator[Step]:
    operator.set(WORKER)
    yield operator.up("create")
    first = operator.instances(workers=True)
    operator.use_image(Fault.CLOSED_KUBELET_PORT)
    yield operator.up("broken logs", error="the change breaks applications")
    operator.require_alarm()
    operator.use_image(Fault.NO_JOIN)
    yield operator.up("no join", error="it has not joined the cluster")
    operator.revert_image()
    yield operator.up("revert")
    require(operator.instances(workers=True) == first, "the working worker must outlive the bad images")
    yield from operator.destroy()


def dead_creation(operator: Operator) -> Iterator[Step]:
    """No agent runs at all, so only the cloud can replace the instances."""
    operator.set(WORKER)
    operator.use_image(Fault.NO_AWS_CLI)
    yield operator.up("Ctrl-C", error="cancel", interrupt_at=SILENT)
    operator.revert_image()
    yield operator.up("revert")


def versions(operator: Operator) -> Iterator[Step]:
    operator.set({**WORKER, "kubernetesVersion": OLDER})
    yield operator.up("create")
    for title, version, workers_first in (("upgrade", NEWER, False), ("downgrade", OLDER, True)):
        operator.set({"kubernetesVersion": version})
        earlier, later = operator.instances(workers=workers_first), operator.instances(workers=not workers_first)
        with ThreadPoolExecutor(1) as pool:
            update = pool.submit(operator.up, title)
            while not update.done():
                has_started = operator.instances(workers=not workers_first) != later
                has_finished = not operator.instances(workers=workers_first) & earlier
                require(has_finished or not has_started, f"{title}: a kubelet was newer than an API server")
                time.sleep(1)
        with closing(Cluster(operator.engine)) as cluster:
            running = operator.instances() | operator.instances(workers=True)
            found = [nodes.version(node) for node in cluster.nodes() if nodes.instance(node) in running]
        require(found == [f"v{version}"] * 2, f"{title}: the Nodes run {found}")
        yield update.result()


def previous_release(operator: Operator) -> Iterator[Step]:
    """The agents of 0.4.0 know neither the launch hooks nor the reports, and its key must stay in use."""
    engine = operator.engine
    home = os.environ.get(RELEASE_VARIABLE, "")
    require(bool(home), "the previous release is not prepared. Run tests/long/plain_pulumi_upgrades instead")
    folder, file = engine.repository / "released", engine.repository / "Pulumi.yaml"
    Path(home, "source").copy(folder, follow_symlinks=False)
    # This entry point adapts the workers to containers.
    entry_point = (engine.project.program / "__main__.py").read_text()
    (folder / "__main__.py").write_text(f"import os\nos.environ['XDG_CACHE_HOME'] = {home!r}\n{entry_point}")
    current = file.read_text()
    file.write_text(released := current.replace(str(engine.project.program), str(folder)))
    # The release does not know the settings that the shipped stack file has gained since.
    ours, theirs = (read_stack_config(root / "stacks" / engine.project.file.name) for root in (REPOSITORY, folder))
    for key in ours.keys() - theirs.keys():
        engine.read("config", "rm", key)
    operator.set(WORKER)
    operator.region.has_mirror = True
    status, output = operator.pulumi("up")
    require(status == 0 and "Rollout" not in output, output[-9000:])
    with closing(Cluster(engine)) as cluster:
        cluster.wait_until_settled("the cluster of the previous release is healthy")
        cluster.kubectl.run("create", "secret", "generic", "old", "--from-literal=word=open")

    def go_back() -> Step:
        started, before = time.monotonic(), operator.instances()
        status, output = operator.pulumi("up")
        require(status == 0, output[-9000:])
        # This release does not wait for its machines.
        cluster.wait_until_settled("the previous release has taken the cluster back", gone=min(before))
        return check_step("return", started, f"exit status {status}")

    for program, update in ((current, lambda: operator.up("update")), (released, go_back)):
        file.write_text(program)
        operator.region.has_mirror = program == released
        with closing(Cluster(engine)) as cluster:
            with traffic(cluster, has_failover=False) as clients:
                step = update()
            print(f"{step.title}: {clients.summary}", file=sys.stderr)
            require(cluster.kubectl.get("secret", "old")["data"] == {"word": "b3Blbg=="}, "the Secret has changed")
        yield step


CASES: Final[Mapping[str, Callable[[Operator], Iterator[Step]]]] = {
    "control-plane": control_plane,
    "workers": workers,
    "dead-creation": dead_creation,
    "versions": versions,
    "previous-release": previous_release,
}
