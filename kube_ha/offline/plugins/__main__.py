"""A mock provider in place of an official plugin: `python -u kube_ha/offline/plugins NAME <the engine's address>`."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3]))
# This folder's modules may shadow others: they are imported as kube_ha.offline.plugins.… alone.
sys.path.remove(str(Path(__file__).resolve().parent))

from kube_ha.local.provider.interrupts import end_at_once

if __name__ == "__main__":
    end_at_once()

from importlib import import_module
from importlib.metadata import version

from kube_ha.offline.plugins.published import PublishedStandIn
from kube_ha.offline.plugins.stand_in import Plugin, StandIn, serve


def plugin(name: str) -> Plugin:
    """By the name of the official one, whose version it says that it has."""
    official, module = version(f"pulumi-{name}"), f"kube_ha.offline.plugins.{name.replace('-', '_')}"
    match name:
        case "aws":
            provider: Plugin = import_module(f"{module}.provider").AwsStandIn(official)
            return provider
        case "azure-native" | "gcp":
            return PublishedStandIn(import_module(f"{module}.package").package(official))
    return StandIn(official, import_module(f"{module}.kinds").KINDS)


if __name__ == "__main__":
    serve(plugin(sys.argv.pop(1)))
