"""The effect of changing each setting on a running cloud stack.

docs/settings-reference.md shows this table. tests/long/changes compares it with the plans of the official providers.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final


class Effect(StrEnum):
    IN_PLACE = "in place"
    ROLL = "replaces machines one at a time"
    NEW_POOL = "replaces the group of machines"
    REFUSED = "refused"


IN_PLACE, ROLL, NEW_POOL, REFUSED = ((effect,) for effect in Effect)
Effects = tuple[Effect, ...]


@dataclass(frozen=True)
class Rule:
    """The effects of a change. There are several if the effect depends on the values or on the scenario."""

    effects: Effects
    by_platform: Mapping[str, Effects] = field(default_factory=dict)
    note: str = ""

    def on(self, platform: str) -> Effects:
        return self.by_platform.get(platform, self.effects)


def rule(settings: str, effects: Effects, note: str = "", **by_platform: Effects) -> dict[str, Rule]:
    return dict.fromkeys(settings.split(), Rule(effects, by_platform, note))


def within(group: str, keys: str) -> str:
    return " ".join(f"{group}.{key}" for key in keys.split())


UNPROTECT_FIRST: Final = (
    "`kube-ha up` can also lower the number. A plain `pulumi up` needs `deletionProtection: false`."
)
UNLOCK_FIRST: Final = "On self-managed AWS, remove it with `kube-ha up`, which lifts the load balancer's protection."

RULES: Final[Mapping[str, Rule]] = {
    **rule("cloud controlPlane region networkPlugin loadBalancer.endpoint", REFUSED),
    **rule(within("network", "cidr podCidr serviceCidr dnsDomain existing.vpc"), REFUSED),
    **rule(within("network.existing", "podRange serviceRange"), REFUSED),
    **rule(
        "network.existing.privateSubnets",
        REFUSED,
        "Only a self-managed cluster without a load balancer can move to other subnets.",
        aws=ROLL + REFUSED,
    ),
    **rule("network.existing.publicSubnets", REFUSED),
    **rule(
        "scenario",
        ROLL + REFUSED,
        "Self-managed AWS can go from development to production, and GKE from production to critical. EKS needs a"
        " control plane in three zones for production and critical.",
        EKS=IN_PLACE + REFUSED,
        AKS=REFUSED,
    ),
    **rule(
        "zones",
        NEW_POOL + REFUSED,
        "Zones can only be added at the end of the list. EKS's control plane and AKS's system pool keep their zones."
        " A self-managed cluster uses a new zone only for new machines, and never moves an etcd member.",
        aws=IN_PLACE + REFUSED,
    ),
    **rule("kubernetesVersion", ROLL + REFUSED, "An upgrade moves by one minor version.", aws=ROLL, hosts=ROLL),
    **rule("containerdVersion runcVersion debianSnapshot", ROLL),
    **rule("allowUntestedVersion waitForMachines", IN_PLACE),
    **rule("allowEndOfLife allowSubstitutes deletionProtection administrators monitoring.emails", IN_PLACE),
    **rule(within("identities", "controlPlane etcd workers"), REFUSED),
    **rule(within("identities", "backups flowLogs storage metrics"), IN_PLACE),
    **rule("logWorkspace", REFUSED, "A change would delete a workspace of the stack with its logs."),
    **rule("tags", ROLL, AKS=IN_PLACE),
    **rule("masters etcd.members", ROLL + REFUSED, UNPROTECT_FIRST),
    **rule("expectedNodes", ROLL, "Removing it keeps the machine types and volumes."),
    **rule(within("etcd", "version heartbeatMs electionMs changes"), ROLL),
    **rule("etcd.quotaGb etcd.diskGb", IN_PLACE + REFUSED, "A volume cannot shrink."),
    **rule("etcd.extraArgs controllerManager.extraArgs scheduler.extraArgs scheduler.config", IN_PLACE),
    **rule(within("apiServer", "extraArgs certSANs auditPolicy auditWebhook admissionConfig"), IN_PLACE),
    **rule(within("apiServer", "authenticationConfig authorizationConfig"), IN_PLACE),
    **rule("featureGates kubelet workers[N].kubelet trustedCertificates scheduleOnControlPlane skipChecks", IN_PLACE),
    **rule("overload.protect overload.dataLimitMb clusterDns.replicas clusterDns.memoryMb", IN_PLACE),
    **rule("workers[N].containerd", IN_PLACE),
    **rule(within("podSecurity", "level exemptNamespaces exemptRuntimeClasses exemptUsers"), IN_PLACE),
    **rule(within("files[N]", "name path content"), IN_PLACE),
    **rule(within("registries[N]", "host mirrors username password ca"), IN_PLACE),
    **rule(within("proxy", "http https noProxy"), IN_PLACE),
    **rule(within("authentication.oidc", "issuerUrl clientId usernameClaim groupsClaim"), ROLL),
    **rule(within("backups", "interval retention[N].every retention[N].keep"), IN_PLACE),
    **rule("backups.copyRegion", IN_PLACE + REFUSED, "The copy is protected from removal."),
    **rule(
        "networkPolicies "
        + within("addOns", "metricsServer storage networkProbe podIdentity loadBalancers autoscaler"),
        ROLL,
    ),
    **rule("loadBalancer.address loadBalancer.cidrs", IN_PLACE),
    **rule("loadBalancer.public", IN_PLACE, UNLOCK_FIRST, aws=ROLL),
    **rule("loadBalancer.certificate", IN_PLACE, UNLOCK_FIRST),
    **rule("loadBalancer.probe", ROLL),
    **rule(within("machines", "memberType image workerSessionManager"), ROLL),
    **rule("machines.masterType", ROLL + REFUSED, "The CPU architecture cannot change."),
    **rule(within("machines", "workerPolicyArns permissionsBoundary"), IN_PLACE),
    **rule("authorities.signing authorities.trusted keys.signing keys.trusted", ROLL),
    **rule(
        "nodes.type",
        NEW_POOL,
        "On AKS it is refused in the development scenario. AKS's system pool keeps its machines.",
        AKS=NEW_POOL + REFUSED,
        GKE=ROLL,
    ),
    **rule("nodes.diskGb", ROLL, "On AKS it is refused in the development scenario.", AKS=NEW_POOL + REFUSED),
    **rule("nodes.perZone", IN_PLACE),
    **rule("workers[N].name workers[N].gpu.type workers[N].gpu.count", NEW_POOL, hosts=ROLL),
    **rule(within("workers[N]", "types zones diskGb"), NEW_POOL, aws=ROLL),
    # An instance refresh skips the instances that have the group's launch template and types.
    **rule("workers[N].spot", NEW_POOL, "On AWS it affects only new instances.", aws=IN_PLACE),
    **rule(within("workers[N]", "count min max"), IN_PLACE),
    **rule(within("workers[N]", "labels taints"), IN_PLACE, aws=ROLL, hosts=ROLL),
    **rule("workers[N].securityGroupIds", ROLL),
    **rule(within("access[N]", "principal role namespaces"), IN_PLACE),
    **rule(within("cloudAddOns[N]", "enabled version configuration"), IN_PLACE),
    **rule("cloudAddOns[N].name", REFUSED, "On AKS and GKE, turn an add-on off before you remove it.", EKS=IN_PLACE),
    **rule("encryptionKey", REFUSED, "AKS accepts a new version of the same key.", AKS=IN_PLACE + REFUSED),
    **rule(within("maintenance", "days startHour hours channel"), IN_PLACE),
    **rule("loadBalancer.virtualAddress network.vxlanPort", REFUSED),
    **rule(
        within("hosts[N]", "name address role etcdDevice"), ROLL + REFUSED, "A majority of etcd must stay as it is."
    ),
    **rule(within("hosts[N]", "zone group"), ROLL),
    **rule(within("hosts[N]", "ssh hostKey"), IN_PLACE),
    **rule("network.nodePortAddresses", ROLL),
    **rule("manageFirewall", IN_PLACE, "Turning it off keeps the rules."),
    **rule(within("ssh", "user configFile jumpHost privateKey acceptNewHostKeys"), IN_PLACE),
    **rule(within("backups.bucket", "url region accessKeyId secretAccessKey passphrase"), IN_PLACE),
    **rule(within("dns.failover", "zoneId name role target healthPath"), IN_PLACE),
    **rule(within("dns.failover.watched", "loadBalancer targetGroup"), IN_PLACE),
}
"""Maps the name of each setting of a cloud stack to the effects of changing it."""
