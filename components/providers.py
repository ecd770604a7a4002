"""Support for a cloud provider that the caller passes in a component's options."""

import re
from collections.abc import Callable, Mapping
from typing import Any

import pulumi
from pulumi.runtime.rpc import is_rpc_secret, unwrap_rpc_secret

from kube_ha.components.inputs import wait
from kube_ha.components.platform_spec import AccountSource
from kube_ha.settings.provider import ProviderConfig


def callers_provider(opts: pulumi.ResourceOptions | None, package: str) -> pulumi.ProviderResource | None:
    """Return the provider for `package` that is set in `opts` or inherited from `opts.parent`, or None if there is
    none.

    The order of precedence is the same as in Pulumi.
    """
    if opts is None:
        return None
    listed = opts.providers.values() if isinstance(opts.providers, Mapping) else opts.providers or ()
    inherited = opts.parent.get_provider(f"{package}:index:Resource") if opts.parent else None
    return next(
        (provider for provider in (*listed, opts.provider, inherited) if provider and provider.package == package), None
    )


def config_of(provider: pulumi.ProviderResource) -> ProviderConfig:
    """Return the configuration of a Pulumi provider resource.

    The values are read from the Pulumi engine, so this also works for a provider that a TypeScript or Go program
    created.
    """
    resource = pulumi.runtime.invoke("pulumi:pulumi:getResource", {"urn": wait(provider.urn.future())}).value
    state = unwrap_rpc_secret(resource["state"])
    values = {key: unwrap_rpc_secret(value) for key, value in state.items() if value is not None}
    return ProviderConfig(values, secrets={key for key, value in state.items() if is_rpc_secret(value)})


def account_in(state: Mapping[str, Any], name: str, source: AccountSource | None) -> str:
    """Return the cloud account ID of the control plane `name` from the Pulumi state, or "" if it is not there."""
    if source is None:
        return ""
    for urn, resource in state.items():
        if ":ControlPlane$" in urn and urn.endswith(f"${source.type}::{source.name.format(name)}"):
            match = re.search(source.pattern, str(resource["outputs"].get(source.output, "")))
            return match[1] if match else ""
    return ""


def default_tags(
    tags: Mapping[str, str], property_name: str, takes_defaults: Callable[[pulumi.ResourceTransformationArgs], bool]
) -> pulumi.ResourceTransformation:
    """Return a Pulumi transformation that adds `tags` to each resource that accepts tags.

    Use it when the user supplies the cloud provider, because only a provider that kube-ha creates adds these tags
    automatically. kube-ha's IAM policies depend on the tags.
    """

    def add(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        if not takes_defaults(args):
            return None
        resource_tags = args.props.get(property_name) or {}
        if isinstance(resource_tags, Mapping):
            merged: Any = {**tags, **resource_tags}
        else:
            merged = pulumi.Output.from_input(resource_tags).apply(lambda resolved: {**tags, **resolved})
        return pulumi.ResourceTransformationResult({**args.props, property_name: merged}, args.opts)

    return add
