"""The base of every control plane on AWS: its provider, its key, and its declared topology."""

from typing import Final

import pulumi
import pulumi_aws as aws

from kube_ha.components.aws import policies
from kube_ha.components.aws.key import Key, KeyArgs
from kube_ha.components.base import ControlPlane, ControlPlaneArgs
from kube_ha.control_plane.scenarios import Scenario
from kube_ha.settings import provider as provider_settings

OURS: Final = frozenset({"region", "default_tags"})
"""The provider's arguments that `kube-ha:region` and `kube-ha:tags` set."""


class ControlPlaneOnAws(ControlPlane):
    """The part of a control plane that does not depend on who runs it; every resource carries the cluster's tag."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        self.said = provider_settings.chosen("aws", aws.ProviderArgs, OURS)
        """Which account the stack goes to, and as whom: `aws:profile`, `aws:assumeRoles` and the rest of its file."""
        provider = aws.Provider(
            name,
            region=args.settings.region,
            default_tags=aws.ProviderDefaultTagsArgs(tags={**args.settings.tags, policies.CLUSTER_TAG: name}),
            **self.said,
        )
        ours = pulumi.ResourceOptions(providers={"aws": provider})
        super().__init__(name, args, pulumi.ResourceOptions.merge(opts, ours))
        self.frugal = self.topology.scenario is Scenario.DEVELOPMENT
        self.asking = pulumi.InvokeOptions(parent=self, provider=provider)
        self.partition = aws.get_partition(opts=self.asking).partition
        self.account = aws.get_caller_identity(opts=self.asking).account_id

    def make_key(self) -> Key:
        """The key that encrypts everything."""
        return Key(
            self.name,
            KeyArgs(
                partition=self.partition,
                region=self.settings.region,
                account=self.account,
                outlives_the_stack=not self.frugal,
            ),
            opts=self.child,
        )
