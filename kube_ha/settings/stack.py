"""A stack's settings, and their defaults.

Pulumi-free: `load` takes the stack's configuration as strings, as the engine hands it over.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final, Self
from unicodedata import normalize

from pydantic import Field, ValidationError, ValidationInfo, field_validator, model_validator
from pydantic.alias_generators import to_camel

from kube_ha.components.registry import OFFERS, REGIONS, Cloud, Management
from kube_ha.control_plane import tagging
from kube_ha.control_plane.managed import (
    CLIENT_RANGES,
    NODE_TYPES,
    PLANES,
    PRIVATE_RANGES,
    RESERVED_RANGES,
    SECURITY_GROUP_RANGES,
    check_minor,
)
from kube_ha.control_plane.scenarios import SHAPES, Scenario
from kube_ha.control_plane.topology import Topology, managed, plan
from kube_ha.releases import RELEASES
from kube_ha.settings import errors as setting_errors
from kube_ha.settings import existing_network, load_balancer, node_pools
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.group import Group
from kube_ha.settings.load_balancer import LoadBalancerSettings
from kube_ha.settings.managed import DnsSettings, NodeSettings
from kube_ha.settings.monitoring import MonitoringSettings
from kube_ha.settings.network import NetworkSettings
from kube_ha.settings.self_managed import (
    AddOnSettings,
    AuthenticationSettings,
    EtcdSettings,
    MachineSettings,
    NetworkPlugin,
)
from kube_ha.settings.workers import WorkerGroup, refusal

NAMESPACE: Final = "kube-ha"

KUBERNETES_VERSIONS: Final = tuple(release.kubernetes for release in RELEASES)
"""Versions that the toolchain can put on a machine, newest first."""


SHORTENED: Final = re.compile(r"1\.[1-9]")
"""1.30 as it is left when YAML reads a number. The real ones are from 2018 and before."""


class SettingsError(ValueError):
    """One line per setting that cannot be: its key, what it got, what is accepted."""


SELF_MANAGED_ONLY: Final = (
    "masters", "etcd", "machines", "authentication", "authorities", "keys", "network_plugin", "network_policies",
    "add_ons", "allow_end_of_life",
)  # fmt: skip
MANAGED_ONLY: Final = ("nodes", "administrators", "dns")


def not_applicable(cloud: Cloud, management: Management) -> tuple[str, tuple[str, ...]]:
    """Return a platform's name for messages, and the top-level settings that it does not have."""
    if cloud is Cloud.LOCAL:
        return "cloud local", ("machines", "monitoring", "tags", *MANAGED_ONLY)
    if management is Management.MANAGED:
        elsewhere = () if cloud is Cloud.AWS else ("dns",)
        return f"a managed control plane of cloud {cloud}", (*SELF_MANAGED_ONLY, *elsewhere)
    if cloud not in tagging.TAGGING:
        return f"cloud {cloud}", ("tags", *MANAGED_ONLY)
    return "a self-managed control plane", MANAGED_ONLY


class Settings(Group):
    """A stack's settings with every default filled in."""

    cloud: Cloud
    scenario: Scenario
    """Level of availability. It decides the number of zones and machines, and the backup schedule."""
    control_plane: Management = Management.SELF_MANAGED
    region: str = "local"
    """Cloud region, such as eu-west-1. Default for a component: the provider's region."""
    zones: tuple[str, ...] = Field(default=(), min_length=1)
    """Availability zones. Default: those of an existing network's subnets, or else the region's first zones."""
    kubernetes_version: str = KUBERNETES_VERSIONS[0]
    """Kubernetes version: such as 1.37.2, or 1.36 for a managed control plane. Default: a running cluster keeps its
    minor version, and a new one gets the newest, or the cloud's default."""
    allow_end_of_life: bool = False
    """Allow a Kubernetes version that no longer gets security fixes."""
    allow_substitutes: bool = False
    """Allow source builds and mock providers in a cloud when the official hosts are unreachable."""
    deletion_protection: bool = True
    """Protect the cluster and its data from deletion. To destroy it, set this to false and run `pulumi up` first."""
    masters: int | None = None
    """Number of control plane nodes. Default: the scenario's."""
    etcd: EtcdSettings = EtcdSettings()
    """Version, size and timing of etcd."""
    network: NetworkSettings = NetworkSettings()
    """Address ranges of machines, pods and Services."""
    network_plugin: NetworkPlugin = NetworkPlugin.REFERENCE
    """Pod network. With `none`, install a plugin such as Cilium yourself."""
    network_policies: bool = True
    """Enforce NetworkPolicies in the built-in pod network."""
    add_ons: AddOnSettings = AddOnSettings()
    """Optional add-ons in the cluster."""
    load_balancer: LoadBalancerSettings = LoadBalancerSettings()
    """Access to the Kubernetes API."""
    machines: MachineSettings = MachineSettings()
    """Instance types and image of the machines."""
    authentication: AuthenticationSettings = AuthenticationSettings()
    """How users authenticate, beside the administrator's kubeconfig."""
    authorities: AuthoritySettings = AuthoritySettings()
    """Generations of the CAs, for a rotation."""
    keys: AuthoritySettings = AuthoritySettings()
    """Generations of the keys that sign service account tokens and encrypt Secrets, for a rotation."""
    nodes: NodeSettings = NodeSettings()
    """The managed cluster's default nodes."""
    workers: tuple[WorkerGroup, ...] = ()
    """Groups of worker machines."""
    administrators: tuple[str, ...] = ()
    """Administrators beside the cluster's creator: IAM ARNs, object IDs of Entra groups, or Google IAM members."""
    dns: DnsSettings = DnsSettings()
    """DNS failover between two clusters."""
    monitoring: MonitoringSettings = MonitoringSettings()
    """Recipients of alarms."""
    tags: Mapping[str, str] = Field(default_factory=dict)
    """Tags for every resource that can carry them, up to 40. On Google Cloud they are labels."""

    @field_validator("control_plane")
    @classmethod
    def cloud_has_it(cls, value: Management, info: ValidationInfo) -> Management:
        """Not every cloud has both."""
        offered = OFFERS.get(info.data.get("cloud", ""), tuple(Management))
        if value not in offered:
            raise ValueError(f"accepted on {info.data['cloud']}: {', '.join(offered)}")
        return value

    @field_validator("kubernetes_version")
    @classmethod
    def version_is_in_the_table(cls, value: str, info: ValidationInfo) -> str:
        """A version nobody tried is not one to stand up a company's control plane with."""
        bare = value.removeprefix("v")
        if SHORTENED.fullmatch(bare):
            raise ValueError(f'put it in quotes: without them YAML takes "{bare}0" for the number {bare}')
        if info.data.get("control_plane") is Management.MANAGED:
            return check_minor(bare, info.data.get("cloud"))
        if bare not in KUBERNETES_VERSIONS:
            raise ValueError(f"accepted: {', '.join(KUBERNETES_VERSIONS)}")
        return bare

    @model_validator(mode="after")
    def zones_are_of_the_region(self) -> Self:
        """Fills in the zones, or refuses those that the region lacks."""
        regions = REGIONS[self.cloud]
        if self.region not in regions:
            got = f"got {self.region!r}" if "region" in self.model_fields_set else "missing"
            raise ValueError(f"region: {got}; accepted on {self.cloud}: {', '.join(regions)}")
        known = regions[self.region]
        strange = [zone for zone in self.zones if zone not in known]
        if strange:
            raise ValueError(f"zones: {self.region} has no {', '.join(strange)}; accepted: {', '.join(known)}")
        return self

    @model_validator(mode="after")
    def nothing_is_left_out_in_silence(self) -> Self:
        """A setting that means nothing here is a misunderstanding, not a default."""
        if self.control_plane not in OFFERS[self.cloud]:  # the default of a cloud that has no such thing
            raise ValueError(f"controlPlane: missing; accepted on {self.cloud}: {', '.join(OFFERS[self.cloud])}")
        where, foreign = self.foreign
        for name in foreign:
            given = getattr(self, name)
            if name in self.model_fields_set and (given.model_fields_set if isinstance(given, Group) else True):
                raise ValueError(f"{to_camel(name)}: does not apply to {where}; remove it")
        return self

    @model_validator(mode="after")
    def a_plugin_of_the_users_enforces_policies_itself(self) -> Self:
        """Nothing is installed beside it."""
        if self.network_plugin is NetworkPlugin.NONE and "network_policies" in self.model_fields_set:
            raise ValueError("networkPolicies: with networkPlugin none your own plugin enforces them; remove it")
        return self

    @model_validator(mode="after")
    def the_cloud_has_the_add_ons(self) -> Self:
        """This machine has no such thing, and managed clusters have their cloud's own way."""
        for name in ("pod_identity", "load_balancers", "autoscaler"):
            if getattr(self.add_ons, name) and self.cloud is not Cloud.AWS:
                raise ValueError(f"addOns.{to_camel(name)}: only on aws; remove it")
        return self

    @model_validator(mode="after")
    def the_cloud_takes_the_tags(self) -> Self:
        """A tag that one resource refuses fails an `up` half-way."""
        if self.tags:
            tagging.check(self.cloud, self.tags)
        return self

    @model_validator(mode="after")
    def nodes_are_machines_of_the_cloud(self) -> Self:
        """The name of another cloud's type is refused when the cluster is there already, and its nodes are not."""
        if self.nodes.type is not None:
            taken, such_as = NODE_TYPES[self.cloud]
            if not taken.fullmatch(self.nodes.type):
                raise ValueError(
                    f"nodes.type: got {self.nodes.type!r}; expected a type of cloud {self.cloud}, such as {such_as}"
                )
        return self

    @model_validator(mode="after")
    def workers_are_machines_of_the_stack(self) -> Self:
        """In its zones, of its cloud's types; each group under a name of its own."""
        for index, group in enumerate(self.workers):
            if refused := refusal(group, self.workers[:index], self.cloud, self.used_zones):
                raise ValueError(f"workers[{index}].{refused}")
        return self

    @model_validator(mode="after")
    def workers_are_pools_that_the_cloud_makes(self) -> Self:
        """Each cloud that runs the control plane has limits of its own for them."""
        if self.control_plane is Management.MANAGED and self.workers:
            for index, group in enumerate(self.workers):
                if refused := node_pools.refusal(group, self.cloud, self.used_zones):
                    raise ValueError(f"workers[{index}].{refused}")
            zones = len(self.used_zones)
            others = self.nodes.per_zone * zones
            # An existing subnetwork of Google Cloud has the pods' range, which is looked at with the subnetwork.
            ours = self.cloud is not Cloud.GCP or self.network.existing is None
            if ours and (refused := node_pools.crowded(self.workers, self.cloud, zones, others, self.network.pod_cidr)):
                raise ValueError(f"workers: {refused}")
        return self

    @model_validator(mode="after")
    def ranges_are_not_the_clouds_own(self) -> Self:
        """Some are in use inside a managed control plane."""
        if self.control_plane is Management.MANAGED:
            for key, given in self.network.ranges.items():
                for block in RESERVED_RANGES.get(self.cloud, ()):
                    if given.overlaps(block):
                        raise ValueError(f"network.{key}: got {given}; cloud {self.cloud} reserves {block}")
        return self

    @property
    def foreign(self) -> tuple[str, tuple[str, ...]]:
        """The kind of stack, in words, and the settings that mean nothing to it."""
        return not_applicable(self.cloud, self.control_plane)

    @model_validator(mode="after")
    def a_load_balancer_is_the_stacks_or_the_teams(self) -> Self:
        """Not both, and not at an address that is the stack's."""
        given = self.load_balancer
        refused = load_balancer.refusal(given, self.network, self.cloud, self.control_plane, self.scenario)
        if refused := refused or load_balancer.refusal_of_own(
            given, self.cloud, self.control_plane, self.scenario, self.region
        ):
            raise ValueError(f"loadBalancer.{refused}")
        return self

    @model_validator(mode="after")
    def a_public_endpoint_is_there(self) -> Self:
        """The only master of a development scenario is its endpoint, and no machine has a public address."""
        lonely = not SHAPES[self.scenario].load_balancer and self.control_plane is Management.SELF_MANAGED
        if self.load_balancer.public and lonely:
            raise ValueError(
                f"loadBalancer.public: the {self.scenario} scenario has no load balancer; set scenario to production"
            )
        return self

    @model_validator(mode="after")
    def a_private_endpoint_of_azure_has_no_list(self) -> Self:
        """AKS takes ranges of clients for a public endpoint alone; a private one is reached by its whole network."""
        if self.cloud is Cloud.AZURE and self.load_balancer.cidrs and not self.load_balancer.public:
            raise ValueError("loadBalancer.cidrs: a private endpoint of AKS accepts none; remove it, or set public")
        return self

    @model_validator(mode="after")
    def an_endpoint_takes_as_many_clients(self) -> Self:
        """On AWS those of a private endpoint, and of one of our own, are rules of a security group."""
        grouped = self.cloud is Cloud.AWS and not (self.on_eks and self.load_balancer.public)
        taken = SECURITY_GROUP_RANGES if grouped else CLIENT_RANGES.get(self.cloud, 0)
        given = len(self.load_balancer.cidrs)
        if given > taken:
            raise ValueError(
                f"loadBalancer.cidrs: got {given} ranges; an endpoint of cloud {self.cloud} accepts up to {taken}; "
                "merge adjacent ones"
            )
        return self

    @model_validator(mode="after")
    def clients_are_not_the_machines(self) -> Self:
        """Clouds refuse the same range twice, after the network is made."""
        if self.network.existing is None and self.network.cidr in self.load_balancer.cidrs:
            raise ValueError(
                f"loadBalancer.cidrs: got {self.network.cidr}, the stack's own network, which always reaches the API; "
                "remove it"
            )
        return self

    @model_validator(mode="after")
    def eks_takes_the_ranges(self) -> Self:
        """Services in private ranges, clients of a public endpoint in public ones."""
        if not self.on_eks:
            return self
        services = self.network.service_cidr
        if not any(services.subnet_of(block) for block in PRIVATE_RANGES):
            accepted = ", ".join(map(str, PRIVATE_RANGES))
            raise ValueError(f"network.serviceCidr: got {services}; EKS takes a part of {accepted}")
        reserved = [str(cidr) for cidr in self.load_balancer.cidrs if not cidr.is_global]
        if self.load_balancer.public and reserved:
            raise ValueError(
                f"loadBalancer.cidrs: got {', '.join(reserved)}; a public endpoint of EKS takes addresses of the "
                "internet only: those by which your clients leave their network"
            )
        return self

    @property
    def on_eks(self) -> bool:
        """Whether EKS runs the control plane."""
        return (self.cloud, self.control_plane) == (Cloud.AWS, Management.MANAGED)

    @model_validator(mode="after")
    def pods_have_a_range_of_their_own(self) -> Self:
        """EKS gives pods addresses of the VPC."""
        if self.on_eks and "pod_cidr" in self.network.model_fields_set:
            raise ValueError("network.podCidr: EKS gives pods addresses of network.cidr; remove it")
        return self

    @model_validator(mode="after")
    def an_existing_network_has_what_is_needed(self) -> Self:
        """Check its cloud's requirements, before anything is made."""
        public = self.load_balancer.public
        found = existing_network.refusals(self.network, self.cloud, self.control_plane, self.used_zones, public=public)
        if refused := next(found, None):
            raise ValueError(f"network.{refused}")
        return self

    @property
    def chosen_zones(self) -> tuple[str, ...]:
        """Those named, or the first of the region: of a self-managed control plane."""
        return self.zones or REGIONS[self.cloud][self.region][: SHAPES[self.scenario].min_zones]

    @property
    def used_zones(self) -> tuple[str, ...]:
        """Those of the stack, whoever runs its control plane."""
        if self.control_plane is Management.SELF_MANAGED:
            return self.chosen_zones
        return self.zones or REGIONS[self.cloud][self.region][: PLANES[self.cloud][self.scenario].zones]

    @property
    def managed_version(self) -> str | None:
        """The minor version that a managed control plane is asked for; None leaves it to the cloud's own default."""
        return self.kubernetes_version if "kubernetes_version" in self.model_fields_set else None

    @property
    def topology(self) -> Topology:
        """The machines that these settings ask for.

        Raises:
            TopologyError: they break a rule of the scenario matrix.
        """
        if self.control_plane is Management.MANAGED:
            plane = PLANES[self.cloud][self.scenario]
            return managed(self.scenario, self.used_zones, plane.zones, plane.survives)
        found = plan(self.scenario, self.chosen_zones, masters=self.masters, members=self.etcd.members)
        return found if self.load_balancer.endpoint is None else replace(found, load_balancer=False)


def load(config: Mapping[str, str]) -> Settings:
    """The settings in a stack's configuration.

    Args:
        config: the stack's keys with their namespace (`kube-ha:scenario`) and values as the engine holds them:
            strings, with objects and lists as JSON. Keys of other namespaces are left alone.

    Raises:
        SettingsError: one line for everything that is wrong, at once.
    """
    prefix = f"{NAMESPACE}:"
    # Some systems write é as two characters, and web pages a space as one that does not break: clouds take neither.
    raw = {
        key.removeprefix(prefix): decoded(normalize("NFC", value).replace("\N{NO-BREAK SPACE}", " "))
        for key, value in config.items()
        if key.startswith(prefix)
    }
    try:
        return Settings.model_validate(raw)
    except ValidationError as error:
        raise SettingsError("\n".join(setting_errors.lines(error, Settings, NAMESPACE))) from None


def decoded(value: str) -> Any:
    """A JSON object, list or whole number as such; anything else stays the string it is."""
    try:
        parsed = json.loads(value)
    except ValueError:
        return value
    return parsed if isinstance(parsed, dict | list | int) and not isinstance(parsed, bool) else value
