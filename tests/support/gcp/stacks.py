"""Build the example GKE stacks with Pulumi mocks."""

import os
from copy import deepcopy
from functools import cache
from typing import Any, Final
from unittest import mock

from pulumi.runtime.mocks import MockCallArgs, MockResourceArgs

from kube_ha.offline.plugins.messages import restore_integers
from kube_ha.settings.stack import Settings
from tests.emulation.providers.gcp.package import KINDS, get_project
from tests.support.program.recorder import Outputs, Registration, build, of_type
from tests.support.program.stacks import program, settings_of

NAMES: Final = ("dev-gke", "small-gke", "prod-gke")
PROJECT: Final = "kube-ha-tests"
LONG_AGO: Final = "01700000-0000-7000-8000-000000000000"
"""A UUIDv7 from 2020, so that the program does not wait for newly enabled APIs."""


class Gcp(Outputs):
    """Pulumi mocks for Google Cloud that respond like the mock provider and record every resource."""

    def __init__(self) -> None:
        self.asked: list[tuple[str, str, dict[str, Any]]] = []
        """Type, name and inputs of each resource."""

    def new_resource(self, args: MockResourceArgs) -> tuple[str, dict[str, Any]]:
        self.asked.append((args.typ, args.name, restore_integers(dict(args.inputs))))
        if args.typ.endswith(":RandomUuid7"):
            return LONG_AGO, {"result": LONG_AGO}
        kind = KINDS.get(args.typ)
        if kind is None:
            return super().new_resource(args)
        inputs = {"name": args.name, **args.inputs} if kind.named else args.inputs
        config = {"project": PROJECT, "region": "europe-west1"}
        identity = kind.identify(inputs, config)
        return identity, {**inputs, **kind.outputs(identity, inputs, config)}

    def call(self, args: MockCallArgs) -> Any:
        return get_project(args.args, {"project": PROJECT})


def register(
    stack: str, settings: Settings | None, *, preview: bool = False, cloud: Gcp | None = None
) -> list[Registration]:
    """Return the resources that a stack registers with these settings."""
    # The SDK would otherwise pass the developer's default zone to the provider.
    others = {name: value for name, value in os.environ.items() if not name.endswith("_ZONE")}
    with mock.patch.dict(os.environ, {**others, "GOOGLE_PROJECT": PROJECT}, clear=True):
        return build(lambda: program(stack, settings), stack, preview=preview, mocks=cloud or Gcp())


def record_resources(stack: str, settings: Settings) -> list[tuple[str, str, dict[str, Any]]]:
    """Return the type, name and inputs of each Google Cloud resource of a stack with these settings."""
    cloud = Gcp()
    register(stack, settings, cloud=cloud)
    return [found for found in cloud.asked if found[0].startswith("gcp:")]


@cache
def example_resources(stack: str) -> list[tuple[str, str, dict[str, Any]]]:
    """Return the Google Cloud resources of an example stack."""
    return record_resources(stack, settings_of(stack))


def with_name(kind: str, name: str, inputs: dict[str, Any]) -> dict[str, Any]:
    """Return a copy of the inputs with a name added, as the mock provider would add it."""
    return deepcopy({"name": name, **inputs} if KINDS[kind].named else inputs)


@cache
def built(stack: str) -> list[Registration]:
    """Return the resources that an example stack registers."""
    return register(stack, None)


def of(stack: str, kind: str) -> dict[str, Registration]:
    """Return the resources of a type, such as `Cluster`, by name."""
    return of_type(built(stack), kind)
