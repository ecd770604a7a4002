"""Supports a cloud provider that the caller passes in a component's options."""

import re
from collections.abc import Callable, Mapping
from typing import Any

import pulumi
from pulumi.runtime.rpc import is_rpc_secret, unwrap_rpc_secret

from kube_ha.components.inputs import wait
from kube_ha.components.platform_spec import AccountSource
from kube_ha.settings.provider import ProviderConfig


def callers_provider(opts: pulumi.ResourceOptions | None, package: str) -> pulumi.ProviderResource | None:
    """Return the provider for a package in the options or their parent, by Pulumi's own order of precedence."""
    if opts is None:
        return None
    listed = opts.providers.values() if isinstance(opts.providers, Mapping) else opts.providers or ()
    inherited = opts.parent.get_provider(f"{package}:index:Resource") if opts.parent else None
    return next((one for one in (*listed, opts.provider, inherited) if one and one.package == package), None)


def config_of(provider: pulumi.ProviderResource) -> ProviderConfig:
    """Return a provider's settings. The engine has them even if the provider was created in another language."""
    found = pulumi.runtime.invoke("pulumi:pulumi:getResource", {"urn": wait(provider.urn.future())}).value
    state = unwrap_rpc_secret(found["state"])
    values = {key: unwrap_rpc_secret(value) for key, value in state.items() if value is not None}
    return ProviderConfig(values, secrets={key for key, value in state.items() if is_rpc_secret(value)})


def account_in(state: Mapping[str, Any], name: str, source: AccountSource | None) -> str:
    """Return the account of the control plane `name` in a stack's state; empty if the control plane is not there."""
    if source is None:
        return ""
    for urn, resource in state.items():
        if ":ControlPlane$" in urn and urn.endswith(f"${source.type}::{source.name.format(name)}"):
            found = re.search(source.pattern, str(resource["outputs"].get(source.output, "")))
            return found[1] if found else ""
    return ""


def default_tags(
    tags: Mapping[str, str], property_name: str, takes_defaults: Callable[[pulumi.ResourceTransformationArgs], bool]
) -> pulumi.ResourceTransformation:
    """Return a transformation that does what the default tags of our own provider do. IAM policies rely on them."""

    def add(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        if not takes_defaults(args):
            return None
        own = args.props.get(property_name) or {}
        if isinstance(own, Mapping):
            merged: Any = {**tags, **own}
        else:
            merged = pulumi.Output.from_input(own).apply(lambda known: {**tags, **known})
        return pulumi.ResourceTransformationResult({**args.props, property_name: merged}, args.opts)

    return add
