"""Pulumi mocks for the resources and the lookups (provider function calls) of kube-ha's components."""

from collections.abc import Mapping
from typing import Any, Final

import pulumi
from pulumi.runtime import MockCallArgs, MockResourceArgs

from kube_ha.settings.text.config_text import config_text
from kube_ha.testing import aws, awsx, azure, gcp, hcloud, keys
from kube_ha.testing.resources import Inventory, Lookup, Properties, Resource

CREATE: Final = {
    "aws": aws.create,
    "azure-native": azure.create,
    "gcp": gcp.create,
    "hcloud": hcloud.create,
    "hosts": lambda _type, name, *_: (f"{name}-id", {"revision": "mocked"}),
    **dict.fromkeys(("local", "random", "tls"), keys.create),
}
LOOKUPS: Final[Mapping[str, Lookup]] = {
    **aws.LOOKUPS,
    **azure.LOOKUPS,
    **gcp.LOOKUPS,
    # A component reads the settings of its last update. A mocked stack is always new, so it has none.
    "pulumi:pulumi:readStackResourceOutputs": lambda *_: {"outputs": {}},
}


class Mocks(pulumi.runtime.Mocks):
    """Pulumi mocks that record resources and generate their IDs and ARNs.

    Lookups (provider functions such as `getSubnet`) are answered from the recorded resources.

    Args:
        lookups: Maps a provider function's token to the result to return. Use it for your program's own lookups, or to
            override a built-in result.
    """

    def __init__(self, lookups: Mapping[str, Properties] | None = None) -> None:
        self.lookups = dict(lookups or {})
        self.resources = Inventory()
        """The resources that the program has registered."""
        self.config: Mapping[str, Any] = {}
        """The stack's configuration, which the default providers use."""
        self._existing = Inventory()

    def add(self, type_: str, id_: str, /, **properties: Any) -> None:
        """Tell the mocks about a resource that exists outside the program, such as a subnet. Lookups can then find it.

        Property names are camelCase.
        """
        self._existing.append(Resource(type_, id_, id_, properties, properties))

    def add_stack(self, name: str, /, **outputs: Any) -> None:
        """Give the outputs of another stack, for a `StackReference` with this stack name."""
        self.add("pulumi:pulumi:StackReference", name, outputs=outputs, secretOutputNames=[])

    def new_resource(self, args: MockResourceArgs) -> tuple[str, dict[str, Any]]:
        create = CREATE.get(args.typ.partition(":")[0])
        provider = self._provider(args.provider, args.typ)
        resource_id, added = create(args.typ, args.name, args.inputs, provider) if create else (f"{args.name}-id", {})
        if args.typ == awsx.VPC:
            added = awsx.create_vpc(args.name, args.inputs, self._provider(args.provider, "aws"), self._existing)
        for existing in self._existing.of_type(args.typ):
            if existing.id == args.resource_id:
                added = {**added, **existing.outputs}
        resource_id, outputs = args.resource_id or resource_id, {**args.inputs, **added}
        self.resources.append(
            Resource(args.typ, args.name, resource_id, args.inputs, outputs, provider_name(args.provider))
        )
        return resource_id, outputs

    def call(self, args: MockCallArgs) -> tuple[dict[str, Any], list[tuple[str, str]]]:
        if args.token in self.lookups:
            return dict(self.lookups[args.token]), []
        if args.token not in LOOKUPS:
            raise LookupError(
                f"no mock result for the lookup {args.token}. Provide one with Mocks(lookups={{token: result}})"
            )
        inventory = Inventory([*self.resources, *self._existing])
        return dict(LOOKUPS[args.token](args.args, self._provider(args.provider, args.token), inventory)), []

    def _provider(self, reference: str | None, token: str) -> Properties:
        package = token.partition(":")[0]
        for provider in self.resources.of_type(f"pulumi:providers:{package}"):
            if provider.name == provider_name(reference):
                return provider.inputs
        return {
            key.partition(":")[2]: config_text(value)
            for key, value in self.config.items()
            if key.startswith(f"{package}:")
        }


def provider_name(reference: str | None) -> str:
    """Return the provider's name from a provider reference, which has the form `URN::ID`."""
    return reference.split("::")[-2] if reference else ""
