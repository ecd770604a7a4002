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
    """Return a package's provider from the options or their parent, in Pulumi's order of precedence."""
    if opts is None:
        return None
    listed = opts.providers.values() if isinstance(opts.providers, Mapping) else opts.providers or ()
    inherited = opts.parent.get_provider(f"{package}:index:Resource") if opts.parent else None
    return next(
        (provider for provider in (*listed, opts.provider, inherited) if provider and provider.package == package), None
    )


def config_of(provider: pulumi.ProviderResource) -> ProviderConfig:
    """Return a provider's settings from the engine, which works for providers created in any language."""
    resource = pulumi.runtime.invoke("pulumi:pulumi:getResource", {"urn": wait(provider.urn.future())}).value
    state = unwrap_rpc_secret(resource["state"])
    values = {key: unwrap_rpc_secret(value) for key, value in state.items() if value is not None}
    return ProviderConfig(values, secrets={key for key, value in state.items() if is_rpc_secret(value)})


def account_in(state: Mapping[str, Any], name: str, source: AccountSource | None) -> str:
    """Return the account of the control plane `name` from a stack's state, or an empty string if it is not found."""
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
    """Return a transformation that adds default tags, as kube-ha's own provider does. IAM policies rely on them."""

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
