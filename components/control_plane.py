"""Base class of kube-ha's public Pulumi components, and the generic `ControlPlane` component for any cloud."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NotRequired, TypedDict

import pulumi

from kube_ha.components import creation, providers
from kube_ha.components.base import OUTPUTS, report_settings_errors
from kube_ha.components.inputs import Resolver
from kube_ha.platforms.registry import CLOUDS
from kube_ha.settings.stack import NAMESPACE
from kube_ha.settings.state import saved_settings
from kube_ha.settings.text.config_text import config_text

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

    def _create(
        self, type_: str, name: str, settings: Mapping[str, Any], opts: pulumi.ResourceOptions | None
    ) -> dict[str, Any]:
        """Register this component with Pulumi, and create the control plane's resources as its children.

        Return the platform-specific outputs, such as the VPC ID on AWS.
        """
        opts = opts or pulumi.ResourceOptions()
        state = saved_settings.read_state(saved_settings.current_stack())
        settings = with_region(settings, opts)
        cloud = CLOUDS.get(settings["cloud"]) if isinstance(settings.get("cloud"), str) else None
        previous = json.loads(saved_settings.load(name, state).get(saved_settings.SETTINGS, "{}"))
        with report_settings_errors(name):
            resolver = Resolver(cloud.placeholders if cloud else {}, str(settings.get("region")), previous)
            inputs = resolver.resolve(settings)
        extra_options = pulumi.ResourceOptions(
            depends_on=list(inputs.dependencies),
            transformations=[inputs.hide_placeholders] if inputs.placeholders else None,
        )
        super().__init__(type_, name, None, pulumi.ResourceOptions.merge(opts, extra_options))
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
    """Other settings (docs/settings-reference.md), without the `kube-ha:` prefix. IDs, ARNs and tags may be Outputs.
    """


class ControlPlane(Component):
    """A highly available Kubernetes control plane on any platform. The cloud-specific classes have more outputs."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        settings = args.get("settings", {})
        if isinstance(settings, pulumi.Output):
            raise pulumi.RunError(
                f"component {name}: the `settings` argument cannot be a Pulumi Output. Pass a plain dict. The"
                " values in the dict may be Outputs."
            )
        self._create(TYPE, name, {**settings, **{key: value for key, value in args.items() if key != "settings"}}, opts)
        self.register_outputs({output: getattr(self, output) for output in OUTPUTS})


def with_region(settings: Mapping[str, Any], opts: pulumi.ResourceOptions) -> Mapping[str, Any]:
    """Return the settings with a region. If they specify none, use the region of the Pulumi cloud provider."""
    cloud = CLOUDS.get(settings["cloud"]) if isinstance(settings.get("cloud"), str) else None
    if cloud is None or settings.get("region") is not None:
        return settings
    if provider := providers.callers_provider(opts, cloud.provider):
        return {**settings, "region": providers.config_of(provider).values.get(cloud.region_key)}
    return {**settings, "region": pulumi.Config(cloud.provider).get(cloud.region_key)}
