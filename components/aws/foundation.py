"""Base class of all control planes on AWS. It sets up the provider, the account and the KMS key."""

from typing import Final

import pulumi
import pulumi_aws as aws

from kube_ha.components import failed_operations, providers
from kube_ha.components.aws import policies
from kube_ha.components.aws.key import Key, KeyArgs
from kube_ha.components.base import ControlPlane, ControlPlaneArgs, check_account, provider_options
from kube_ha.control_plane import workload_tags
from kube_ha.settings import provider as provider_settings
from kube_ha.settings.plans.scenarios import Scenario

MANAGED_ARGUMENTS: Final = frozenset({"region", "default_tags"})
"""AWS provider arguments that kube-ha sets itself, from the settings `kube-ha:region` and `kube-ha:tags`."""


class ControlPlaneOnAws(ControlPlane):
    """A control plane that uses the caller's AWS provider, or creates one from the stack's configuration.

    Every resource gets the cluster's tags.
    """

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        provider = providers.callers_provider(opts, "aws")
        args = providers.with_provider_tags(args, provider, "aws", "defaultTags", "tags")
        region, tags = args.settings.region, {**args.settings.tags, policies.CLUSTER_TAG: name}
        provider_region = region
        if provider is None:
            self.provider_arguments = provider_settings.configured_arguments("aws", aws.ProviderArgs, MANAGED_ARGUMENTS)
            """Arguments of the AWS provider, such as `profile` and `assume_roles`. The region and the default tags are
            not included.
            """
            default_tags = aws.ProviderDefaultTagsArgs(tags=tags)
            provider = aws.Provider(
                name, region=region, default_tags=default_tags, **self.provider_arguments, opts=provider_options(args)
            )
            extra_options = pulumi.ResourceOptions(providers={"aws": provider})
        else:
            config = providers.config_of(provider)
            self.provider_arguments = config.arguments(aws.ProviderArgs, MANAGED_ARGUMENTS)
            provider_region = config.values.get("region", "")
            extra_options = pulumi.ResourceOptions(
                transformations=[providers.default_tags(tags, "tags", takes_default_tags)]
            )
        extra_options = extra_options.merge(failed_operations.require_refresh(f"aws-{name}", args.deployed))
        super().__init__(name, args, pulumi.ResourceOptions.merge(opts, extra_options))
        if omitted := workload_tags.describe_omitted(self.settings.tags):
            pulumi.warn(omitted, self)
        self.is_development = self.topology.scenario is Scenario.DEVELOPMENT
        self.invoke_options = pulumi.InvokeOptions(parent=self, provider=provider)
        self.caller = aws.get_caller_identity(opts=self.invoke_options)
        self.account = self.caller.account_id
        check_account(name, args, self.account)
        self.partition = aws.get_partition(opts=self.invoke_options).partition
        provider_region = provider_region or self.region_of_profile()
        if provider_region != region:
            raise pulumi.RunError(
                f"stack {name}:\nkube-ha:region is {region}, but the AWS provider in the component's resource"
                f" options uses the region {provider_region}. Pass a provider for {region}."
            )

    def region_of_profile(self) -> str:
        """Return the region that the AWS provider reports.

        This lookup is needed when the provider has no region argument and reads its region from an AWS profile.
        """
        return str(pulumi.runtime.invoke("aws:index/getRegion:getRegion", {}, self.invoke_options).value["region"])

    def create_key(self) -> Key:
        return Key(
            self.name,
            KeyArgs(
                partition=self.partition,
                region=self.settings.region,
                account=self.account,
                outlives_the_stack=not self.is_development,
            ),
            opts=self.child,
        )


def takes_default_tags(args: pulumi.ResourceTransformationArgs) -> bool:
    return hasattr(type(args.resource), "tags_all") and not args.props.get("override_provider")
