"""Run a mock provider in place of an official plugin: `python -u kube_ha/offline/plugins NAME ENGINE_ADDRESS`."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3]))
# Modules in this directory could shadow other modules, so import them only through kube_ha.offline.plugins.
sys.path.remove(str(Path(__file__).resolve().parent))

from kube_ha.local.provider.interrupts import end_at_once

if __name__ == "__main__":
    end_at_once()

from importlib import import_module
from importlib.metadata import version

from kube_ha.offline.plugins.published import PublishedStandIn
from kube_ha.offline.plugins.stand_in import Plugin, StandIn, serve


def plugin(name: str) -> Plugin:
    """Return the mock for the official provider `name`. The mock reports the version of the installed SDK."""
    sdk_version, module = version(f"pulumi-{name}"), f"kube_ha.offline.plugins.{name.replace('-', '_')}"
    match name:
        case "aws":
            provider: Plugin = import_module(f"{module}.provider").AwsStandIn(sdk_version)
            return provider
        case "azure-native" | "gcp":
            return PublishedStandIn(import_module(f"{module}.package").package(sdk_version))
    return StandIn(sdk_version, import_module(f"{module}.kinds").KINDS)


if __name__ == "__main__":
    serve(plugin(sys.argv.pop(1)))
