"""The real engine waits for the agents' reports. The test writes these reports, because no machine boots."""

import time
from concurrent.futures import ThreadPoolExecutor

from kube_ha.control_plane.machine_progress import CALLER_WAITS
from kube_ha.node.clouds.aws_groups import tag, to_group
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.group_report import GroupReport, GroupStatus
from kube_ha.node.healing.heartbeat import Heartbeat
from tests.emulation.providers.aws.debian_images import Fault, faulty_image_id
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.project import Project
from tests.emulation.runs.scenes import scene
from tests.support.emulation.artifacts import made

__all__ = ["made"]

SHORT_LIMITS = """\
import os
from kube_ha.components.aws.self_managed import rollout
from kube_ha.control_plane import machine_progress
from kube_ha.program import run

rollout.POLL_SECONDS, machine_progress.STALL_SECONDS = 0.2, float(os.environ["STALL_SECONDS"])
run()
"""


class Stack:
    def __init__(self, engine, aws):
        self.engine, self.aws = engine, aws

    def descriptions(self):
        return self.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]

    def templates(self):
        return {group.is_workers: group.template for group in map(to_group, self.descriptions())}

    def report(self, version):
        """Report that all machines are ready with their groups' current templates."""
        descriptions, now = self.descriptions(), time.time()
        keys = Keys(next(filter(None, (tag(entry, "kube-ha:uid") for entry in descriptions))))
        groups = {
            g.name: GroupStatus(template=g.template, types=g.types, ready=g.size) for g in map(to_group, descriptions)
        }
        beat = Heartbeat(
            time=now,
            instance="i",
            template=self.templates()[False],
            ready=True,
            phase="",
            message="",
            kubernetes_version=version,
        )
        (bucket,) = self.aws("s3", "list_buckets")["Buckets"]
        for key, report in {
            keys.heartbeat("master-1"): beat,
            keys.groups: GroupReport(time=now, groups=groups),
        }.items():
            self.aws(
                "s3", "put_object", Bucket=bucket["Name"], Key=key, Body=report.encode(), ContentType="application/json"
            )

    def failing_up(self):
        self.engine.env["STALL_SECONDS"] = "3"
        outcome = self.engine.operate("up", "--skip-preview")
        assert not outcome.ok
        assert "Traceback" not in outcome.output, outcome.output
        return outcome.output.rpartition("Diagnostics:")[2]

    def up(self):
        self.engine.env["STALL_SECONDS"] = "300"
        with ThreadPoolExecutor(1) as pool:
            update = pool.submit(self.engine.operate, "up", "--skip-preview")
            while not update.done():
                self.report(self.engine.project.settings.kubernetes_version)
                time.sleep(1)
        assert update.result().ok, update.result().output[-6000:]


def test_dead_cluster_fails_every_update_and_a_revert_returns_to_the_working_templates(made, tmp_path):
    project = Project(tmp_path / "project", "dev-aws", has_machines=True)
    project.configure({"workers": [{"name": "general", "count": 1}]})
    (project.program / "__main__.py").write_text(SHORT_LIMITS)
    with scene(project, project.settings) as stage:
        stack = Stack(Engine(project, stage.environment), stage.aws)
        for _ in range(2):
            assert "master-1: no agent is reporting" in stack.failing_up()
        stack.up()
        working = stack.templates()

        stack.report("1.30.0")
        project.configure({"machines": {"image": faulty_image_id(Fault.NO_AWS_CLI)}})
        assert "master-1: waiting for its turn" in stack.failing_up()
        assert stack.templates()[False] != working[False]
        assert stack.templates()[True] == working[True], "workers must not change while an API server is older"

        project.configure({"machines": {}})
        stack.up()
        assert stack.templates() == working
        unchanged = stack.engine.operate("preview", "--expect-no-changes")
        assert unchanged.ok, unchanged.output

        project.configure({"machines": {"image": faulty_image_id(Fault.NO_JOIN)}})
        stack.engine.env |= {CALLER_WAITS: "yes", "STALL_SECONDS": "3"}
        assert stack.engine.operate("up", "--skip-preview").ok, "`kube-ha patch --timeout` waits by itself"
