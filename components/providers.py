"""Helpers for a Pulumi provider that the user passes to a kube-ha component."""

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

import pulumi

from kube_ha.components.base import ControlPlaneArgs
from kube_ha.components.inputs import value_at, wait
from kube_ha.platforms.platform_spec import AccountSource
from kube_ha.pulumi_sdk import is_rpc_secret, unwrap_rpc_secret
from kube_ha.settings.provider import ProviderConfig
from kube_ha.settings.text.config_text import config_text


def callers_provider(opts: pulumi.ResourceOptions | None, package: str) -> pulumi.ProviderResource | None:
    """Return the user's Pulumi provider for `package`, or None if there is none.

    The provider comes from `opts` or from `opts.parent`, with the same precedence as in Pulumi.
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
    """Return a Pulumi transformation that adds `tags` to each taggable resource.

    kube-ha's IAM policies depend on these tags. kube-ha's own Pulumi provider adds them automatically. Use this
    transformation when the user supplies the provider.
    """

    def add(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        if not takes_defaults(args):
            return None
        resource_tags = args.props.get(property_name) or {}
        if isinstance(resource_tags, Mapping):
            merged: Any = {**tags, **resource_tags}
        else:
            pending: pulumi.Output[Any] = pulumi.Output.from_input(resource_tags)
            merged = pending.apply(lambda resolved: {**tags, **resolved})
        return pulumi.ResourceTransformationResult({**args.props, property_name: merged}, args.opts)

    return add


def with_provider_tags(
    args: ControlPlaneArgs, provider: pulumi.ProviderResource | None, package: str, key: str, *path: str
) -> ControlPlaneArgs:
    """Add the default tags of the provider or of the stack's configuration to the cluster's tags, which take priority.

    A provider alone does not tag the machines and disks that the cloud launches.
    """
    tags = config_of(provider).values.get(key) if provider else pulumi.Config(package).get_object(key)
    tags = value_at(json.loads(tags) if isinstance(tags, str) else tags, path) or {}
    merged = {**{name: config_text(value) for name, value in tags.items()}, **args.settings.tags}
    return replace(args, settings=args.settings.model_copy(update={"tags": merged})) if tags else args
