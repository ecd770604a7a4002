"""Base class of kube-ha's public Pulumi components, and the generic `ControlPlane` component for any cloud."""

import json
import os
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, NotRequired, TypedDict

import pulumi

from kube_ha.components import creation, kubernetes_provider, managed, neighbours, options, providers, running_cluster
from kube_ha.components.base import OUTPUTS, report_settings_errors
from kube_ha.components.inputs import SUBNETS, Resolver, value_at, wait
from kube_ha.control_plane import downloads
from kube_ha.platforms.registry import CLOUDS, Cloud
from kube_ha.settings.self_managed import NetworkPlugin
from kube_ha.settings.stack import NAMESPACE
from kube_ha.settings.state import saved_settings
from kube_ha.settings.text.config_text import config_text
from kube_ha.settings.text.dotted import dotted

TYPE = "kube-ha:index:ControlPlane"


class Component(pulumi.ComponentResource):
    """Base class of the control plane components that users create in their own Pulumi programs."""

    endpoint: pulumi.Output[str]
    """URL of the Kubernetes API."""
    kubeconfig: pulumi.Output[str]
    """The administrator's kubeconfig, as a secret."""
    zones: pulumi.Output[list[str]]
    """Availability zones of the cluster."""
    masters: pulumi.Output[list[str]]
    """Names of the control plane nodes; empty for a managed control plane."""
    members: pulumi.Output[list[str]]
    """Names of the etcd members; empty for a managed control plane."""
    survives: pulumi.Output[list[str]]
    """Descriptions of the failures that the API survives."""
    backups: pulumi.Output[str]
    """Location of the etcd snapshots, or of the cloud's backups."""
    issuer: pulumi.Output[dict[str, str]]
    """Details of the cluster's OIDC issuer for service account tokens. Empty if the cluster publishes no issuer.

    The key `url` holds the issuer's URL. Any other keys hold values for giving pods a cloud identity.
    """
    application: pulumi.Output[str]
    """DNS name of the Application Load Balancer on AWS; empty if there is none."""
    cluster_identifier: pulumi.Output[str]
    """A value that stays the same for the life of the cluster. Pass it to your own Kubernetes providers."""

    @cached_property
    def kubernetes_provider(self) -> pulumi.ProviderResource:
        """A pulumi-kubernetes provider for this cluster. It needs the extra `kubernetes`."""
        plane = self._plane
        # A destroy must delete the applications while their nodes and routes exist. But without a network plugin,
        # the nodes wait for one of these applications.
        needed = [] if plane.settings.network_plugin is NetworkPlugin.NONE else [plane]
        opts = pulumi.ResourceOptions(parent=self, depends_on=needed)
        return kubernetes_provider.create(
            plane.name, opts, kubeconfig=self.kubeconfig, cluster_identifier=self.cluster_identifier
        )

    def _create(
        self, type_: str, name: str, settings: Mapping[str, Any], opts: pulumi.ResourceOptions | None
    ) -> dict[str, Any]:
        """Register this component with Pulumi, and create the control plane's resources as its children.

        Return the platform-specific outputs, such as the VPC ID on AWS.
        """
        opts = opts or pulumi.ResourceOptions()
        whole_state = saved_settings.read_state(saved_settings.current_stack())
        with report_settings_errors(name):
            basics = Resolver({}, "", {}).resolve({key: settings.get(key) for key in ("cloud", "region")})
            settings = with_region({**settings, "region": None, **basics.settings}, opts)
            cloud = str(settings.get("cloud"))
            neighbours.claim_name(name, cloud)
            state = neighbours.own_state(whole_state, type_, name, cloud)
            saved = saved_settings.load(name, state)
            managed.report_problems(options.problems(opts), is_running=bool(saved))
            previous = json.loads(saved.get(saved_settings.SETTINGS, "{}"))
            placeholders = CLOUDS[Cloud(cloud)].placeholders if cloud in CLOUDS else {}
            resolver = Resolver(placeholders, str(settings.get("region")), previous)
            inputs = resolver.resolve(settings)
            extra_options = pulumi.ResourceOptions(
                aliases=None if type_ == TYPE else neighbours.generic_alias(state, TYPE, name),
                depends_on=list(inputs.dependencies),
                transformations=[inputs.hide_placeholders] if inputs.placeholders else None,
            )
            super().__init__(type_, name, None, pulumi.ResourceOptions.merge(opts, extra_options))
            if cloud == Cloud.AWS and any(isinstance(value_at(inputs.settings, path), list) for path in SUBNETS):
                from kube_ha.components.aws import subnet_lists  # noqa: PLC0415 - imports the cloud's SDK

                subnet_lists.assign_zones(name, inputs.settings, previous, self)
            elif isinstance(value_at(settings, SUBNETS[0]), pulumi.Output) and "zones" in previous:
                inputs.settings.setdefault("zones", previous["zones"])
        if names := ", ".join(map(dotted, resolver.assumed)):
            pulumi.warn(
                f"This preview does not show the effect of these settings, which are not known yet: {names}", self
            )
        plane = creation.control_plane(
            name,
            {f"{NAMESPACE}:{key}": config_text(value) for key, value in inputs.settings.items()},
            Path(pulumi.get_root_directory() or ".") / f"Pulumi.{pulumi.get_stack()}.yaml",
            pulumi.ResourceOptions(parent=self),
            inputs=inputs,
            state=state,
            has_transforms=bool(opts.transforms),
        )
        for output in OUTPUTS:
            setattr(self, output, getattr(plane, output))
        self._plane, self.cluster_identifier = plane, plane.identifier()
        if not downloads.is_real_update():
            before = running_cluster.control_plane_outputs(state, name).get("kubeconfig")
            _: pulumi.Output[None] = self.urn.apply(
                lambda _: kubernetes_provider.warn_about_own_providers(whole_state, before, self.kubeconfig, self)
            )
        return {key: pulumi.Output.from_input(inputs.hide(value)) for key, value in plane.attachments().items()}


class ControlPlaneArgs(TypedDict):
    """Inputs of the `ControlPlane` component. They have the same names as the settings in `Pulumi.<stack>.yaml`."""

    cloud: str
    """Cloud to deploy to: aws, azure, gcp, hosts or local."""
    scenario: str
    """Level of availability: development, production or critical."""
    region: NotRequired[str]
    """Cloud region, such as eu-west-1. Default: the provider's region."""
    settings: NotRequired[dict[str, Any]]
    """Other settings (docs/settings-reference.md), without the `kube-ha:` prefix. The values may be Outputs.
    """


class ControlPlane(Component):
    """A highly available Kubernetes control plane on any platform. The cloud-specific classes have more outputs."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        settings = args.get("settings", {})
        if isinstance(settings, pulumi.Output):
            if wait(settings.is_secret()) or not wait(settings.is_known()):
                raise pulumi.RunError(
                    f"component {name}: the `settings` argument is a secret, or is not known yet. Pass a plain dict."
                    " The values in the dict may be Outputs."
                )
            settings = {key: settings[key] for key in wait(settings.future()) or {}}
        self._create(TYPE, name, {**settings, **{key: value for key, value in args.items() if key != "settings"}}, opts)
        self.register_outputs(
            {output: getattr(self, output) for output in OUTPUTS} | {"clusterIdentifier": self.cluster_identifier}
        )


def with_region(settings: Mapping[str, Any], opts: pulumi.ResourceOptions) -> Mapping[str, Any]:
    """Return the settings with a region. If they specify none, use the region of the Pulumi cloud provider."""
    cloud = CLOUDS.get(settings["cloud"]) if isinstance(settings.get("cloud"), str) else None
    if cloud is None or settings.get("region") is not None:
        return settings
    if provider := providers.callers_provider(opts, cloud.provider):
        region = providers.config_of(provider).values.get(cloud.region_key)
    else:
        region = pulumi.Config(cloud.provider).get(cloud.region_key)
    return {**settings, "region": region or next(filter(None, map(os.environ.get, cloud.region_variables)), None)}
