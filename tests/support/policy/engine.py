"""Runs the real Pulumi engine with the policy pack on programs that are described as data."""

import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support.policy.programs import Program, resolved

REPOSITORY = Path(__file__).resolve().parents[3]
REPLAY = Path(__file__).parent / "replay.py"
TIMEOUT_SECONDS = 300

VIOLATION = re.compile(r"\[(mandatory|advisory)\](?:\s+\[[^\]]+\])?\s+([a-z-]+)\s+\((\S+): ")


@dataclass(frozen=True)
class Violation:
    """One line of the `Policies:` section in the engine's output."""

    level: str
    rule: str
    type: str


@dataclass(frozen=True)
class EngineResult:
    """Result of a pulumi command."""

    status: int
    output: str
    violations: list[Violation]

    def rules(self, level: str = "mandatory", kind: str = "") -> set[str]:
        """Return the rules that resources of type `kind` violated at `level`. The engine prints shortened types."""
        short = re.sub(r"/\w+:", ":", kind)
        return {violation.rule for violation in self.violations if violation.level == level and short in violation.type}


@dataclass(frozen=True)
class Engine:
    """Pulumi project with its own file backend."""

    folder: Path
    providers: str

    def __post_init__(self) -> None:
        (self.folder / "__main__.py").write_text(REPLAY.read_text())
        python = {"name": "python", "options": {"virtualenv": str(Path(sys.prefix))}}
        (self.folder / "Pulumi.yaml").write_text(json.dumps({"name": "replayed", "runtime": python}))
        self.pulumi("stack", "init", "test")

    @property
    def environment(self) -> dict[str, str]:
        """Return the extra environment variables for pulumi commands."""
        return {
            "PULUMI_BACKEND_URL": f"file://{self.folder}",
            "PULUMI_CONFIG_PASSPHRASE": "test",
            "PULUMI_SKIP_UPDATE_CHECK": "true",
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "true",
            "PULUMI_DEBUG_PROVIDERS": self.providers,
            "REPLAYED": str(self.folder / "program.json"),
        }

    def pulumi(self, *arguments: str, cwd: Path | None = None, **environment: str) -> EngineResult:
        result = subprocess.run(
            ["pulumi", "--non-interactive", "--color", "never", *arguments],
            cwd=cwd or self.folder,
            env={
                **{name: value for name, value in os.environ.items() if name != "CI"},
                **self.environment,
                **environment,
            },
            capture_output=True,
            text=True,
            check=False,
            timeout=TIMEOUT_SECONDS,
        )
        output = result.stdout + result.stderr
        return EngineResult(result.returncode, output, [Violation(*match) for match in VIOLATION.findall(output)])

    def write(self, program: Program) -> None:
        """Write the program to the file that replay.py reads."""
        resources = {
            key: {
                "type": resource.type,
                "name": resource.name,
                "parent": resource.parent,
                "protect": resource.protect,
                "properties": resolved(resource.properties, lambda ref: {"$id": ref.name}),
            }
            for key, resource in program.items()
        }
        (self.folder / "program.json").write_text(json.dumps(resources))

    def preview(self, program: Program, *arguments: str, **environment: str) -> EngineResult:
        """Run `pulumi preview` with the policy pack."""
        return self.run("preview", program, *arguments, **environment)

    def up(self, program: Program, *arguments: str, **environment: str) -> EngineResult:
        """Run `pulumi up` with the policy pack."""
        return self.run("up", program, "--yes", "--skip-preview", *arguments, **environment)

    def run(self, verb: str, program: Program, *arguments: str, **environment: Any) -> EngineResult:
        self.write(program)
        return self.pulumi(verb, "--policy-pack", str(REPOSITORY / "policy"), *arguments, **environment)
