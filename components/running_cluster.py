"""Give the running program access to its deployed cluster, from the state that the engine has already decrypted."""

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final, cast

import pulumi

from kube_ha.components import providers
from kube_ha.components.deployed import Deployed
from kube_ha.control_plane import downloads
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.messages import printable
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import CONTROL_PLANES, STACK, Resource
from kube_ha.places import adapt_commands
from kube_ha.platforms.registry import CLOUDS
from kube_ha.pulumi_sdk import CONFIG, get_config_env, unwrap_rpc_secret
from kube_ha.settings.stack import Settings
from kube_ha.settings.state import records, rotation_steps
from kube_ha.settings.state.records import Saved
from kube_ha.settings.text.config_text import config_text
from kube_ha.settings.versions.kubernetes_version import VERSION
from kube_ha.toolchain import progress
from kube_ha.toolchain.tools import plugins
from kube_ha.toolchain.tools.install_method import InstallMethodError

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster

DECLARATION: Final = "kube-ha:index:Declaration"


class Declaration(pulumi.ComponentResource):
    """A copy of the control plane's inputs as outputs, because a program can read only the outputs of the last update.

    Unlike the saved settings, the copy is written at the start of an update.
    """

    def __init__(self, name: str, declared: Mapping[str, Any], opts: pulumi.ResourceOptions) -> None:
        super().__init__(DECLARATION, name, None, opts)
        self.register_outputs({"json": json.dumps(declared, sort_keys=True)})


def from_state(
    name: str,
    settings: Settings,
    state: Mapping[str, Any],
    saved: Saved,
    opts: pulumi.ResourceOptions | None,
) -> Cluster:
    """Return the cluster as the last update left it. This imports the cloud's SDK, so call it only when needed."""
    from kube_ha.operations.cluster import Cluster  # noqa: PLC0415 - most previews do not need it

    state, cloud = reveal(state), CLOUDS[settings.cloud]
    deployed = Deployed.from_state(state, name)
    outputs = control_plane_outputs(state, name)
    resources: list[Resource] = [
        {"urn": f"{kind}::{child}", "type": kind, "outputs": values}
        for (kind, child), values in deployed.resources.items()
    ]
    declaration = json.loads(deployed.outputs(DECLARATION, name).get("json", "{}"))
    return (cloud.cluster() if cloud.cluster else Cluster)(
        name=name,
        stack=pulumi.get_stack(),
        settings=settings,
        provider=provider_config(cloud.provider, opts),
        resources=resources,
        kubeconfig=outputs.get("kubeconfig") or "",
        declaration=declaration or rebuild_declaration(settings, outputs, saved),
        saved=saved,
        allows_substitutes=downloads.substitutes_allowed(settings),
        has_mock_provider=plugins.is_mock(downloads.pulumi_home(), cloud.provider),
    )


def control_plane_outputs(state: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    """Return the outputs of the control plane. A failed update may have left them only on its parent."""
    for urn, resource in state.items():
        if resource["type"] in CONTROL_PLANES and urn.endswith(f"::{name}"):
            parent_type = urn.split("::")[2].rpartition("$")[0]
            suffix = f"::{parent_type}::{name}"
            parents = (
                item for key, item in state.items() if (key.endswith(suffix) if parent_type else item["type"] == STACK)
            )
            return next((item["outputs"] for item in (resource, *parents) if item.get("outputs")), {})
    return {}


def rebuild_declaration(settings: Settings, outputs: Mapping[str, Any], saved: Saved) -> records.Declaration:
    """Return the main parts of the declaration for a state without a copy, as kube-ha 0.4.0 and earlier wrote it."""
    if not saved:
        return {}
    return {
        "cloud": str(settings.cloud),
        "controlPlane": str(settings.control_plane),
        VERSION: saved.get(VERSION, settings.kubernetes_version),
        "masters": [{"name": machine} for machine in outputs.get("masters", ())],
        "members": [{"name": machine} for machine in outputs.get("members", ())],
        **cast(records.Declaration, json.loads(saved.get(rotation_steps.SAVED, "{}"))),
    }


def provider_config(package: str, opts: pulumi.ResourceOptions | None) -> dict[str, str]:
    """Return the current configuration of the cluster's provider. The credentials in the state may have expired."""
    if provider := providers.callers_provider(opts, package):
        values = reveal(providers.config_of(provider).values)
    else:
        config, prefix = {**get_config_env(), **CONFIG.get()}, f"{package}:"
        values = {key.removeprefix(prefix): value for key, value in config.items() if key.startswith(prefix)}
    return {key: config_text(value) for key, value in values.items()}


def reveal(value: Any) -> Any:
    """Return a value from the engine with its secrets as plain values."""
    value = unwrap_rpc_secret(value)
    if isinstance(value, Mapping):
        return {key: reveal(item) for key, item in value.items()}
    return [reveal(item) for item in value] if isinstance(value, list) else value


def report(message: str) -> None:
    """Show a result, which may quote the cluster. Unlike progress, it stays in Pulumi's output."""
    pulumi.info(printable(adapt_commands(message)))


@contextmanager
def reported(name: str) -> Iterator[None]:
    """Show an operation's progress in Pulumi's output, and raise its errors as a RunError that names the cluster."""

    def show(message: str) -> None:
        pulumi.log.info(printable(message), ephemeral=True)

    def warn(message: str) -> None:
        pulumi.warn(printable(adapt_commands(message)))

    try:
        with progress.redirect_to(show, warn):
            yield
    except (RefusedError, CloudError, InstallMethodError) as error:
        raise pulumi.RunError(printable(adapt_commands(f"stack {name}:\n{error}"))) from None
