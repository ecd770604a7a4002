"""Validate resources with the official providers, run by OpenTofu. `pulumi preview` refuses the same inputs."""

import json
import re
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from tests.support import conda
from tests.support.official.terraform import Schema, UnknownPropertyError, block, type_of

PACKAGES = {
    "opentofu": "1.11.5",
    "terraform-provider-aws": "6.46.0",
    "terraform-provider-google": "7.33.0",
    "terraform-provider-random": "3.9.0",
    "terraform-provider-tls": "4.3.0",
}
"""Versions of the conda-forge packages."""

Resource = tuple[str, str, Mapping[str, Any]]
"""Type, name and inputs of a resource."""


class OfficialProvider:
    """An official provider. Without settings it has no credentials and only validates."""

    def __init__(self, name: str, folder: Path) -> None:
        self.source, self.folder, self.tools = (
            f"registry.terraform.io/hashicorp/{name}",
            folder,
            conda.installed("official", PACKAGES),
        )
        self.name = name
        self.write({})
        self.run("init", f"-plugin-dir={self.tools / 'plugins'}")
        found = json.loads(self.run("providers", "schema", "-json"))["provider_schemas"][self.source]
        self.types: Mapping[str, Schema] = found["resource_schemas"]

    def refusals(self, asked: Iterable[Resource]) -> list[str]:
        """Return the provider's validation errors for these resources."""
        resources: dict[str, dict[str, Any]] = {}
        refused = []
        for number, (token, name, inputs) in enumerate(asked):
            kind = type_of(token, self.types)
            try:
                written = block(self.types[kind]["block"], inputs, token)
            except UnknownPropertyError as error:
                refused.append(f"{name}: {error}: no such property")
            else:
                resources.setdefault(kind, {})[re.sub(r"[^\w-]", "-", f"r{number}-{name}")] = written
        self.write(resources)
        found = json.loads(self.run("validate", "-json"))["diagnostics"]
        return refused + [
            f"{diagnostic['snippet']['context']}: {diagnostic['summary']}: {diagnostic['detail']}"
            for diagnostic in found
        ]

    def write(self, resources: Mapping[str, Any], settings: Mapping[str, Any] | None = None) -> None:
        """Write the OpenTofu configuration. Pass `settings` if the provider must call an API."""
        written = {
            "terraform": {"required_providers": {self.name: {"source": self.source}}},
            **({"provider": {self.name: settings}} if settings else {}),
            **({"resource": resources} if resources else {}),
        }
        (self.folder / "main.tf.json").write_text(json.dumps(written, indent=1))

    def run(self, *arguments: str) -> str:
        command = [self.tools / "bin/tofu", *arguments]
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False).stdout
