"""Prints the provider plugins of all installed SDKs as JSON. Run it with the program's interpreter and toolchain."""

import importlib.metadata
import json
import sys
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import Any

WITHOUT_PLUGINS = ("pulumi-policy", "pulumi-esc-sdk")


def plugin_file(name: str) -> dict[str, Any] | None:
    """Return the content of a package's pulumi-plugin.json, or None if the package has no such file."""
    module = name.replace("-", "_")
    spec = find_spec(module) if module.isidentifier() else None
    files = [Path(folder, "pulumi-plugin.json") for folder in (spec and spec.submodule_search_locations) or ()]
    return next((json.loads(file.read_text()) for file in files if file.is_file()), None)


def providers() -> Iterator[dict[str, Any]]:
    """Yield a PackageDependency message for each SDK, whether or not the program uses that SDK."""
    names = {path.name.partition("-")[0] for folder in sys.path for path in Path(folder).glob("*.dist-info")}
    for name in sorted(name.lower().replace("_", "-") for name in names):
        plugin = plugin_file(name) or {"resource": name.startswith("pulumi-")}
        if plugin.get("resource") and name not in WITHOUT_PLUGINS:
            yield {
                "kind": "resource",
                "name": plugin.get("name") or name.removeprefix("pulumi-"),
                "version": "v" + (plugin.get("version") or importlib.metadata.version(name)).removeprefix("v"),
                "server": plugin.get("server"),
                "parameterization": plugin.get("parameterization"),
            }


if __name__ == "__main__":
    # The official host runs `pip list`. This script is faster, but must fail in the same environments.
    if sys.argv[1] == "pip" and not find_spec("pip"):
        sys.exit(f"cannot list the packages: No module named pip. Run: {sys.executable} -m ensurepip")
    print(json.dumps({"packages": list(providers())}))
