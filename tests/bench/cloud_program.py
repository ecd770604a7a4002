"""Measure `pulumi preview` of a new cloud stack on mock providers.

The time is compared with a minimal baseline program. Both programs make the same AWS lookups and register identical
resources.
"""

import json
import re
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.components.aws.machine_types import ARCHITECTURES, IMAGE
from kube_ha.toolchain.cache import binary
from tests.bench import spread
from tests.bench.program import PROJECT, run_timed
from tests.emulation.runs import environment
from tests.emulation.runs.project import REPOSITORY, Project
from tests.emulation.runs.scenes import scene

BASELINE_SOURCE: Final = """
import importlib, json
import pulumi

for module, name in {classes}:
    getattr(importlib.import_module(module), name)
for token, given in {lookups}:
    pulumi.runtime.invoke(token, given)
for number, (kind, name, custom, inputs) in enumerate(json.load(open("resources.json"))):
    if custom:
        pulumi.CustomResource(kind, f"{{name}}-{{number}}", inputs)
    else:
        pulumi.ComponentResource(kind, f"{{name}}-{{number}}")
"""
ENGINE_TYPES: Final = ("pulumi:pulumi:Stack", "pulumi:providers:")
MORE_MEMBERS: Final = 7
"""Number of etcd members in an extra benchmark run with a larger stack.

The stack prod-aws has 5 members. Comparing the two runs shows how preview time grows with the number of machines.
"""


ResourceDescription = tuple[str, str, bool, Mapping[str, Any]]
"""A resource's type, name, whether it is a custom resource, and its inputs."""


@dataclass(frozen=True)
class Program:
    folder: Path
    env: Mapping[str, str]

    def preview(self, *options: str) -> tuple[list[dict[str, Any]], float]:
        """Run a preview and return its steps and its duration in seconds."""
        command = [str(binary("pulumi")), "preview", "--json", "--non-interactive", *options]
        output, seconds = run_timed(command, self.folder, self.env)
        return json.loads(output)["steps"], seconds

    def select_stack(self, stack: str) -> None:
        command = [str(binary("pulumi")), "stack", "select", "--create", stack, "--non-interactive"]
        subprocess.run(command, cwd=self.folder, env=self.env, capture_output=True, check=True)


def measure_cloud_stack(stack: str, runs: int) -> list[spread.Row]:
    """Time `pulumi preview` of a cloud stack and of a minimal baseline program, and return the rows of the result
    table.

    The two programs run alternately, so that the host load affects both equally.
    """
    with ExitStack() as exit_stack:
        folder = exit_stack.enter_context(tempfile.TemporaryDirectory())
        project = Project(Path(folder) / "project", stack)
        settings = project.settings
        cloud = exit_stack.enter_context(scene(project, settings))
        env = environment.full_environment(project.home, project.state, cloud.environment)
        program = Program(project.folder, env)
        program.select_stack(stack)
        steps, _ = program.preview()
        baseline = baseline_program(Path(folder) / "bare", env, steps)
        policy_options = ("--policy-pack", str(project.program / "policy"))
        durations = [
            (program.preview()[1], program.preview(*policy_options)[1], baseline.preview()[1]) for _ in range(runs)
        ]
        program_seconds, with_policies, baseline_seconds = zip(*durations, strict=True)
        larger_stack_rows = measure_larger_stack(project, program) if settings.topology.external_etcd else []
    return [
        spread.row(f"pulumi preview of {stack}, {len(steps)} resources", program_seconds, "s"),
        spread.row("… with policy checks", with_policies, "s"),
        spread.row("baseline program with the same resources", baseline_seconds, "s"),
        spread.row("program / baseline program", ratios(program_seconds, baseline_seconds), ""),
        spread.row("time with policy checks / time without them", ratios(with_policies, program_seconds), ""),
        *larger_stack_rows,
    ]


def measure_larger_stack(project: Project, program: Program) -> list[spread.Row]:
    project.configure({"etcd": {"members": MORE_MEMBERS}})
    steps, seconds = program.preview()
    return [spread.row(f"pulumi preview with {MORE_MEMBERS} members, {len(steps)} resources", [seconds], "s")]


def ratios(numerators: Sequence[float], denominators: Sequence[float]) -> list[float]:
    return [numerator / denominator for numerator, denominator in zip(numerators, denominators, strict=True)]


def baseline_program(folder: Path, env: Mapping[str, str], steps: Sequence[Mapping[str, Any]]) -> Program:
    """Write and return a minimal Pulumi program, as a baseline for preview times.

    `steps` are the steps of the real program's preview. The baseline registers the same resources and imports the same
    modules. It has no logic and no dependencies between values.
    """
    folder.mkdir()
    all_resources = [describe_resource(step["newState"]) for step in steps]
    resources = [resource for resource in all_resources if not resource[0].startswith(ENGINE_TYPES)]
    (folder / "resources.json").write_text(json.dumps(resources))
    classes = sorted({sdk_type for kind, _, custom, _ in resources if custom and (sdk_type := sdk_class(kind))})
    on_aws = any(kind.startswith("aws:") for kind, _, _, _ in resources)
    aws_lookups = lookups(resources) if on_aws else []
    (folder / "__main__.py").write_text(BASELINE_SOURCE.format(classes=classes, lookups=aws_lookups))
    (folder / "Pulumi.yaml").write_text(PROJECT.format(virtualenv=REPOSITORY / ".venv"))
    (folder / "Pulumi.bare.yaml").write_text("config: {aws:region: eu-west-1}\n")
    program = Program(folder, env)
    program.select_stack("bare")
    return program


def lookups(resources: Sequence[ResourceDescription]) -> list[tuple[str, dict[str, Any]]]:
    """Return the AWS lookups of kube-ha's Pulumi program, each as (function token, arguments)."""
    types = sorted({inputs["instanceType"] for _, _, _, inputs in resources if "instanceType" in inputs})
    return [
        ("aws:index/getCallerIdentity:getCallerIdentity", {}),
        ("aws:index/getPartition:getPartition", {}),
        (
            "aws:ec2/getInstanceTypeOfferings:getInstanceTypeOfferings",
            {"locationType": "availability-zone", "filters": [{"name": "instance-type", "values": types}]},
        ),
        ("aws:ssm/getParameter:getParameter", {"name": IMAGE.format(architecture=next(iter(ARCHITECTURES.values())))}),
    ]


def describe_resource(state: Mapping[str, Any]) -> ResourceDescription:
    inputs = {name: value for name, value in (state.get("inputs") or {}).items() if not name.startswith("__")}
    return state["type"], state["urn"].rsplit("::", 1)[1], bool(state.get("custom")), inputs


def sdk_class(kind: str) -> tuple[str, str] | None:
    """Return the Python module and class for a Pulumi type token, or None if it is not a cloud resource.

    For example, `aws:ec2/vpc:Vpc` gives `pulumi_aws.ec2` and `Vpc`. Azure's tokens have no part like `/vpc`.

    The benchmark's baseline program imports these classes, because imports take most of a preview's time.
    """
    match = re.fullmatch(r"(aws|azure-native|gcp):(\w+)(?:/\w+)?:(\w+)", kind)
    return (f"pulumi_{match[1].replace('-', '_')}.{match[2]}", match[3]) if match else None
