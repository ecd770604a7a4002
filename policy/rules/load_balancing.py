"""Rules for routing clients to healthy control plane nodes, and for detecting unhealthy nodes quickly."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from kube_ha.node.base.timeouts import AGENT_PORT, API_PORT, READINESS_PATH
from kube_ha.policy import declared
from kube_ha.policy.clusters import AKS
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import CONTROL_PLANE, Resource
from kube_ha.policy.rule import Config, Severity, checkov, resource_rule
from kube_ha.policy.scope import is_cluster_part

TARGET_GROUP: Final = "aws:lb/targetGroup:TargetGroup"
AWS_BALANCER: Final = "aws:lb/loadBalancer:LoadBalancer"
AZURE_BALANCER: Final = "azure-native:network:LoadBalancer"
AZURE_ADDRESS: Final = "azure-native:network:PublicIPAddress"
GCP_CHECK: Final = "gcp:compute/healthCheck:HealthCheck"
GCP_REGION_CHECK: Final = "gcp:compute/regionHealthCheck:RegionHealthCheck"
LOCAL_GROUP: Final = "local:index:MachineGroup"
HEALTH_CHECKED_TYPES: Final = (CONTROL_PLANE, TARGET_GROUP, AZURE_BALANCER, GCP_CHECK, GCP_REGION_CHECK)


@dataclass(frozen=True)
class HealthCheck:
    protocol: str
    path: str
    interval: float | None
    threshold: float | None
    by_agent: bool = False
    """Whether the health check goes to the kube-ha agent on the node instead of the API server. The agent combines the
    API server's readiness with a user-defined probe.
    """

    @property
    def detection_seconds(self) -> float | None:
        """Seconds that the load balancer needs to detect an unresponsive API server. None if the interval or threshold
        is unset.
        """
        return None if self.interval is None or self.threshold is None else self.interval * self.threshold


def api_checks(resource: Resource) -> Iterator[HealthCheck]:
    properties = resource.properties
    if resource.is_a(CONTROL_PLANE):
        if properties.has("loadBalancer.healthCheck"):  # A load balancer that the user runs is not checked.
            yield parse_health_check(
                properties.group("loadBalancer.healthCheck"), "protocol", "path", "intervalSeconds", "threshold"
            )
    elif resource.is_a(TARGET_GROUP):
        if properties.number("port") == API_PORT:
            yield parse_health_check(
                properties.group("healthCheck"), "protocol", "path", "interval", "unhealthyThreshold"
            )
    elif resource.is_a(AZURE_BALANCER):
        for probe in properties.groups("probes"):
            if probe.number("port") == API_PORT:
                yield parse_health_check(probe, "protocol", "requestPath", "intervalInSeconds", "probeThreshold")
    else:
        yield from gcp_checks(properties)


def parse_health_check(group: Properties, protocol: str, path: str, interval: str, threshold: str) -> HealthCheck:
    return HealthCheck(
        group.text(protocol).upper(),
        group.text(path),
        group.number(interval),
        group.number(threshold),
        by_agent=group.number("port") == AGENT_PORT,
    )


def gcp_checks(properties: Properties) -> Iterator[HealthCheck]:
    """Yield the health checks of a GCP health check resource. Only checks on the API server's port are included."""
    for protocol in ("https", "http", "tcp", "ssl"):
        group = properties.group(f"{protocol}HealthCheck")
        if group.number("port") == API_PORT:
            interval, threshold = properties.number("checkIntervalSec"), properties.number("unhealthyThreshold")
            yield HealthCheck(protocol.upper(), group.text("requestPath"), interval, threshold)


@resource_rule(
    types=HEALTH_CHECKED_TYPES,
    severity=Severity.HIGH,
    satisfy=f"Configure the load balancer's health check to request {READINESS_PATH} over HTTPS on port {API_PORT}.",
)
def health_checks_ask_for_readiness(resource: Resource, config: Config) -> Iterator[str]:
    """Load balancer health checks must request /readyz. A TCP check also passes while an API server starts, fails or
    shuts down.
    """
    for health_check in api_checks(resource):
        if (health_check.protocol, health_check.path) != ("HTTP" if health_check.by_agent else "HTTPS", READINESS_PATH):
            yield (
                f"the health check uses {health_check.protocol or 'no protocol'} {health_check.path}".rstrip()
                + f", which does not show whether the API server is ready. Use HTTPS {READINESS_PATH}."
            )


@resource_rule(
    types=HEALTH_CHECKED_TYPES,
    severity=Severity.HIGH,
    satisfy="Lower the interval or the failure threshold of the load balancer's health check.",
    schema={
        "seconds": {
            "type": "number",
            "exclusiveMinimum": 0,
            "default": 10,
            "description": "Maximum seconds to detect a failed API server. The default is the shortest time that every"
            " cloud supports.",
        }
    },
)
def dead_masters_leave_in_time(resource: Resource, config: Config) -> Iterator[str]:
    """The load balancer must detect a failed API server quickly. Until then, it keeps sending new connections to that
    server.
    """
    for health_check in api_checks(resource):
        seconds = health_check.detection_seconds
        if seconds is not None and seconds > config["seconds"]:
            product = (
                f"the load balancer takes {seconds:g} s to detect a failed API server"
                f" ({health_check.threshold:g} checks, {health_check.interval:g} s apart)"
            )
            yield (
                f"{product}, but the maximum is {config['seconds']:g} s. Lower the health check's interval or"
                " threshold."
            )


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="Use the values from kube_ha.node.base.timeouts for the API server's"
    " shutdown delay and termination grace period.",
)
def shutdowns_outlast_health_checks(control_plane: Resource, config: Config) -> Iterator[str]:
    """A stopping API server must keep serving until load balancers stop sending it new connections."""
    properties = control_plane.properties
    delay, grace = properties.number("shutdownDelaySeconds"), properties.number("gracePeriodSeconds")
    for health_check in api_checks(control_plane):
        seconds = health_check.detection_seconds or 0
        if delay is None or delay <= seconds:
            yield (
                f"the API server's shutdown delay is {delay or 0:g} s, but the load balancer needs"
                f" {seconds:g} s to detect a shutdown. Set the delay to more than {seconds:g} s."
            )
    if delay is not None and grace is not None and grace <= delay:
        yield (
            f"the API server's termination grace period ({grace:g} s) must be longer than its shutdown delay"
            f" ({delay:g} s); increase the grace period."
        )


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.CRITICAL,
    satisfy="Keep the load balancer that kube-ha creates by default.",
)
def several_masters_have_a_balancer(control_plane: Resource, config: Config) -> Iterator[str]:
    """Several control plane nodes need a load balancer. Without one, all clients connect to the same node."""
    count = len(declared.masters(control_plane))
    if declared.self_managed(control_plane) and count > 1 and not control_plane.properties.has("loadBalancer"):
        yield (
            f"the cluster has {count} control plane nodes and no load balancer, so clients reach only one node;"
            " add a load balancer."
        )


@resource_rule(
    types=(AWS_BALANCER, LOCAL_GROUP, AZURE_BALANCER, AZURE_ADDRESS, AKS),
    severity=Severity.HIGH,
    satisfy=(
        "On AWS, set enableCrossZoneLoadBalancing to true. On Azure, use the Standard SKU, whose addresses"
        " span zones. On the local cloud, run load balancers in two zones."
    ),
    identifiers=checkov("CKV_AWS_152"),
    scope=is_cluster_part,
)
def balancers_span_zones(balancer: Resource, config: Config) -> Iterator[str]:
    """Load balancers must run in several zones and forward across zones. Otherwise one zone failure can cause a full
    outage.
    """
    properties = balancer.properties
    if balancer.is_a(AWS_BALANCER):
        if (
            properties.text("loadBalancerType") == "network"
            and properties.flag("enableCrossZoneLoadBalancing") is not True
        ):
            yield (
                "enableCrossZoneLoadBalancing is not set, so the load balancer forwards only within each zone."
                " Set it to true."
            )
    elif balancer.is_a(LOCAL_GROUP):
        zones = {slot.text("zone") for slot in properties.groups("slots")}
        if properties.text("role") == "balancer" and len(zones) < 2:
            yield (
                f"the load balancers run in only {len(zones)} zone(s), so a zone failure would stop them all. Put"
                " them in two zones."
            )
    elif balancer.is_a(AKS):
        if properties.text("networkProfile.loadBalancerSku").lower() == "basic":
            yield "networkProfile.loadBalancerSku is basic, which does not span zones; set it to `standard`."
    elif properties.text("sku.name") not in ("Standard", "StandardV2", "Gateway"):
        yield f"sku.name is {properties.text('sku.name') or 'not set'}; set it to Standard, which can span zones."


@resource_rule(
    types=(AWS_BALANCER,),
    severity=Severity.HIGH,
    satisfy="Set enableDeletionProtection.",
    identifiers=checkov("CKV_AWS_150"),
    scope=is_cluster_part,
)
def balancers_refuse_deletion(balancer: Resource, config: Config) -> Iterator[str]:
    """Protect the load balancer from deletion.

    Every kubeconfig and kubelet uses its DNS name, and a new load balancer gets a new name.
    """
    if balancer.properties.flag("enableDeletionProtection") is not True and not balancer.protect:
        yield "enableDeletionProtection is not set, so the load balancer can be deleted by accident. Set it to true."
