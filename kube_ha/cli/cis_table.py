"""The CIS Kubernetes Benchmark 1.12 on this project's machines: what is asked, how it is looked at, what is otherwise.

Sections 1 to 4, in the benchmark's order and by its numbers. Section 5 is about what users run in their cluster.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from fnmatch import fnmatch
from typing import Any, Final

Facts = Mapping[str, Any]
"""The settings that a machine's components run with (`kube_ha/node/agent/health/settings_in_force.py`)."""


@dataclass(frozen=True)
class Wanted:
    """The requirement on a value, in words and as a test. None: it is not set."""

    words: str
    holds: Callable[[Any], bool]


def equals(value: object) -> Wanted:
    return Wanted(f"is {value}", lambda found: found == value)


def has(word: str) -> Wanted:
    return Wanted(f"has {word}", lambda found: word in (found or "").split(","))


def lacks(word: str) -> Wanted:
    return Wanted(f"lacks {word}", lambda found: word not in (found or "").split(","))


def at_least(number: int) -> Wanted:
    return Wanted(f"is {number} or more", lambda found: found is not None and int(found) >= number)


def unless(value: object) -> Wanted:
    """Any other, the default included."""
    return Wanted(f"is not {value}", lambda found: found != value)


SET: Final = Wanted("is set", lambda found: found not in (None, ""))
UNSET: Final = Wanted("is not set", lambda found: found is None)

ON, OFF = equals("true"), equals("false")
"""Of a flag."""
YES, NO, NOT_YES = equals(True), equals(False), unless(True)
"""Of a configuration file."""

STRONG: Final = {
    f"TLS_ECDHE_{kind}_WITH_{cipher}"
    for kind in ("ECDSA", "RSA")
    for cipher in ("AES_128_GCM_SHA256", "AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256", "CHACHA20_POLY1305")
}


def strong(found: Any) -> bool:
    """Whether all ciphers are."""
    given = found.split(",") if isinstance(found, str) else found or ()
    return bool(given) and set(given) <= STRONG


LOOPBACK: Final = Wanted("is on 127.0.0.1", lambda found: (found or "").startswith("127.0.0.1"))
CIPHERS: Final = Wanted("has strong ciphers only", strong)


@dataclass(frozen=True)
class Value:
    """A setting that is in force."""

    source: str
    path: tuple[str, ...]
    wanted: Wanted

    def __str__(self) -> str:
        shown = f"--{self.path[-1]}" if self.path[0] == "flags" else ".".join(self.path[1:])
        return f"{self.source}: {shown} {self.wanted.words}"

    def wrong(self, facts: Facts) -> str | None:
        """The value found instead; None if it is right."""
        found: Any = facts
        for name in self.path:
            found = found.get(name) if isinstance(found, Mapping) else None
        return None if self.wanted.holds(found) else f"{self.path[-1]} is {'not set' if found is None else found}"


@dataclass(frozen=True)
class File:
    """Files and their owner or their permissions."""

    pattern: str
    owner: str = ""
    most: int = 0
    """Permissions, of which a file may have fewer."""
    optional: bool = False

    def __str__(self) -> str:
        return f"{self.pattern}: {f'owned by {self.owner}' if self.owner else f'{self.most:o} or less'}"

    def wrong(self, facts: Facts) -> str | None:
        """The files that are otherwise."""
        found = {path: one for path, one in facts["files"].items() if fnmatch(path, self.pattern)}
        if not found and not self.optional:
            return f"{self.pattern} is missing"
        wrong = [
            f"{path} is {one['owner'] if self.owner else one['mode']}"
            for path, one in found.items()
            if (one["owner"] != self.owner if self.owner else int(one["mode"], 8) & ~self.most)
        ]
        return ", ".join(wrong) or None


@dataclass(frozen=True)
class Other:
    """A check that no single value decides."""

    words: str
    right: Callable[[Facts], bool]

    def __str__(self) -> str:
        return self.words

    def wrong(self, facts: Facts) -> str | None:
        """That it is not so."""
        return None if self.right(facts) else f"not so: {self.words}"


@dataclass(frozen=True)
class Check:
    """A line of the benchmark."""

    number: str
    title: str
    look: Value | File | Other | None
    """None: it is about people, and no machine can tell."""
    reason: str = ""
    """Why it is otherwise here."""

    def about(self, facts: Facts) -> bool:
        """Whether a machine is of the kind that it is about: etcd is on masters, or has machines of its own."""
        if self.number.startswith("4.3."):
            # A network plugin may have replaced it. One that runs and does not answer on loopback is judged.
            return bool(facts["kube-proxy"]) or facts["flags"].get("kube-proxy") is not None
        etcd = self.number.startswith("2.") or self.number in {"1.1.11", "1.1.12"}
        return bool(facts["etcd"]) if etcd else facts["role"] == "master"


def api(name: str, wanted: Wanted = SET) -> Value:
    return Value("kube-apiserver", ("flags", "kube-apiserver", name), wanted)


def plugins(wanted: Wanted, which: str = "enable") -> Value:
    return api(f"{which}-admission-plugins", wanted)


def manager(name: str, wanted: Wanted = SET) -> Value:
    return Value("kube-controller-manager", ("flags", "kube-controller-manager", name), wanted)


def scheduler(name: str, wanted: Wanted) -> Value:
    return Value("kube-scheduler", ("flags", "kube-scheduler", name), wanted)


def etcd(path: str, wanted: Wanted = SET) -> Value:
    return Value("etcd", ("etcd", *path.split("/")), wanted)


def kubelet(path: str, wanted: Wanted = SET) -> Value:
    return Value("kubelet", ("kubelet", *path.split(".")), wanted)


def private(
    mode: str, owner: str, title: str, pattern: str, *, most: int = 0o600, optional: bool = False
) -> list[Check]:
    """The two lines about a file: its permissions and its owner."""
    return [
        Check(mode, f"{title}: permissions", File(pattern, most=most, optional=optional)),
        Check(owner, f"{title}: owner", File(pattern, owner="root:root", optional=optional)),
    ]


MANIFESTS: Final = "/etc/kubernetes/manifests"
PKI: Final = "/etc/kubernetes/pki"
ROTATION: Final = "RotateKubeletServerCertificate"
NODE_NAME: Final = ("flags", "kubelet", "hostname-override")
METRICS: Final = ("kube-proxy", "metricsBindAddress")
DATA: Final = "/var/lib/etcd/*-*-*"


def encrypts(facts: Facts) -> bool:
    """Whether what is written is encrypted."""
    return bool(facts["encryption"]) and all(one[0] in {"aescbc", "kms", "secretbox"} for one in facts["encryption"])


def own_authority(facts: Facts) -> bool:
    """Whether etcd's clients are signed by another CA than the cluster's, which etcd's own machines do not have."""
    both = [facts["files"].get(f"{PKI}/{name}", {}).get("sha256") for name in ("etcd/ca.crt", "ca.crt")]
    return both == [None, None] or (None not in both and both[0] != both[1])


def covers(facts: Facts) -> bool:
    """Whether what no rule of the audit policy names is logged, and secrets are without their content."""
    rules = facts["audit"]
    secrets = [rule for rule in rules if any("secrets" in one["resources"] for one in rule.get("resources", ()))]
    return bool(rules) and rules[-1] == {"level": "Metadata"} and [one["level"] for one in secrets] == ["Metadata"]


CHECKS: Final = (
    *private("1.1.1", "1.1.2", "API server's manifest", f"{MANIFESTS}/kube-apiserver.yaml"),
    *private("1.1.3", "1.1.4", "Controller manager's manifest", f"{MANIFESTS}/kube-controller-manager.yaml"),
    *private("1.1.5", "1.1.6", "Scheduler's manifest", f"{MANIFESTS}/kube-scheduler.yaml"),
    # etcd runs under systemd.
    *private("1.1.7", "1.1.8", "etcd's manifest", f"{MANIFESTS}/etcd.yaml", optional=True),
    *private("1.1.9", "1.1.10", "Network plugin's configuration", "/etc/cni/net.d/*", optional=True),
    Check("1.1.11", "etcd's data: permissions", File(DATA, most=0o700)),
    Check("1.1.12", "etcd's data: owner", File(DATA, owner="etcd:etcd")),
    *private("1.1.13", "1.1.14", "Administrators' kubeconfigs", "/etc/kubernetes/*admin.conf"),
    *private("1.1.15", "1.1.16", "Scheduler's kubeconfig", "/etc/kubernetes/scheduler.conf"),
    *private("1.1.17", "1.1.18", "Controller manager's kubeconfig", "/etc/kubernetes/controller-manager.conf"),
    Check("1.1.19", "Keys and certificates: owner", File(f"{PKI}*", owner="root:root")),
    Check("1.1.20", "Certificates: permissions", File(f"{PKI}/*.crt", most=0o644)),
    Check("1.1.21", "Keys: permissions", File(f"{PKI}/*.key", most=0o600)),
    Check(
        "1.2.1", "Anonymous requests are off", api("anonymous-auth", OFF),
        "Allowed for four exact paths: health for load balancers and kubelets, and whom to trust for kubeadm join.",
    ),
    Check("1.2.2", "There is no file of static tokens", api("token-auth-file", UNSET)),
    Check(
        "1.2.3", "Admission plugin DenyServiceExternalIPs", plugins(has("DenyServiceExternalIPs")),
        "It would refuse changes to Services that have some; RBAC or a ValidatingAdmissionPolicy can forbid new ones.",
    ),
    Check("1.2.4", "The API server has a client certificate for kubelets", api("kubelet-client-certificate")),
    Check("1.2.5", "The API server verifies kubelets' certificates", api("kubelet-certificate-authority")),
    Check("1.2.6", "Authorization mode AlwaysAllow is off", api("authorization-mode", lacks("AlwaysAllow"))),
    Check("1.2.7", "Authorization mode Node is on", api("authorization-mode", has("Node"))),
    Check("1.2.8", "Authorization mode RBAC is on", api("authorization-mode", has("RBAC"))),
    Check(
        "1.2.9", "Admission plugin EventRateLimit", plugins(has("EventRateLimit")),
        "Priority and fairness, on by default, keeps any client from crowding out others; this plugin is still alpha.",
    ),
    Check("1.2.10", "No admission plugin AlwaysAdmit", plugins(lacks("AlwaysAdmit"))),
    Check(
        "1.2.11", "Admission plugin AlwaysPullImages", plugins(has("AlwaysPullImages")),
        "No pod could start while a registry is down, the control plane's own included.",
    ),
    Check("1.2.12", "Admission plugin ServiceAccount", plugins(lacks("ServiceAccount"), "disable")),
    Check("1.2.13", "Admission plugin NamespaceLifecycle", plugins(lacks("NamespaceLifecycle"), "disable")),
    Check("1.2.14", "Admission plugin NodeRestriction", plugins(has("NodeRestriction"))),
    Check("1.2.15", "The API server's profiling is off", api("profiling", OFF)),
    Check("1.2.16", "The API server writes an audit log", api("audit-log-path")),
    Check("1.2.17", "The audit log is kept for 30 days", api("audit-log-maxage", at_least(30))),
    Check("1.2.18", "The audit log keeps 10 files", api("audit-log-maxbackup", at_least(10))),
    Check("1.2.19", "The audit log is rotated at 100 MB", api("audit-log-maxsize", at_least(100))),
    Check("1.2.20", "Requests time out after a minute, the default", api("request-timeout", UNSET)),
    Check("1.2.21", "Tokens of deleted service accounts are refused", api("service-account-lookup", unless("false"))),
    Check("1.2.22", "Tokens of service accounts are verified by a key of their own", api("service-account-key-file")),
    Check("1.2.23", "The API server has a client certificate for etcd", api("etcd-certfile")),
    Check("1.2.24", "The API server has a serving certificate", api("tls-cert-file")),
    Check("1.2.25", "The API server verifies clients' certificates", api("client-ca-file")),
    Check("1.2.26", "The API server verifies etcd's certificate", api("etcd-cafile")),
    Check("1.2.27", "Encryption at rest is configured", api("encryption-provider-config")),
    Check("1.2.28", "Encryption at rest uses a strong provider", Other("their first provider encrypts", encrypts)),
    Check("1.2.29", "The API server accepts strong ciphers only", api("tls-cipher-suites", CIPHERS)),
    Check("1.2.30", "Tokens of pods expire on time", api("service-account-extend-token-expiration", OFF)),
    Check("1.3.1", "Terminated pods are garbage-collected", manager("terminated-pod-gc-threshold")),
    Check("1.3.2", "The controller manager's profiling is off", manager("profiling", OFF)),
    Check("1.3.3", "Controllers use service accounts", manager("use-service-account-credentials", ON)),
    Check("1.3.4", "The controller manager has the key that signs tokens", manager("service-account-private-key-file")),
    Check("1.3.5", "Pods get the cluster's CA", manager("root-ca-file")),
    Check("1.3.6", "Kubelets' certificates are rotated", manager("feature-gates", lacks(f"{ROTATION}=false"))),
    Check("1.3.7", "The controller manager listens on loopback", manager("bind-address", equals("127.0.0.1"))),
    Check("1.4.1", "The scheduler's profiling is off", scheduler("profiling", OFF)),
    Check("1.4.2", "The scheduler listens on loopback", scheduler("bind-address", equals("127.0.0.1"))),
    Check("2.1", "etcd has a serving certificate", etcd("client-transport-security/cert-file")),
    Check("2.2", "etcd verifies clients' certificates", etcd("client-transport-security/client-cert-auth", YES)),
    Check("2.3", "etcd signs no serving certificate itself", etcd("client-transport-security/auto-tls", NOT_YES)),
    Check("2.4", "etcd has a peer certificate", etcd("peer-transport-security/cert-file")),
    Check("2.5", "etcd verifies peers' certificates", etcd("peer-transport-security/client-cert-auth", YES)),
    Check("2.6", "etcd signs no peer certificate itself", etcd("peer-transport-security/auto-tls", NOT_YES)),
    Check("2.7", "etcd has a CA of its own", Other("its clients' CA is not the cluster's", own_authority)),
    Check(
        "3.1.1", "Users do not authenticate by client certificates", None,
        "`make kubeconfig` has one, for whoever runs the stack. Users come by kube-ha:authentication.oidc.",
    ),
    Check("3.1.2", "Users do not authenticate by service accounts", None, "Yours to keep; the stack gives out none."),
    Check("3.1.3", "Users do not authenticate by bootstrap tokens", None, "Yours to keep; `make worker` makes one."),
    Check("3.2.1", "An audit policy is configured", api("audit-policy-file")),
    Check("3.2.2", "The audit policy covers secrets and changes", Other("secrets without content, all else", covers)),
    *private("4.1.1", "4.1.2", "Kubelet's unit", "/etc/systemd/system/kubelet.service"),
    # kube-proxy has its own in a ConfigMap.
    *private("4.1.3", "4.1.4", "kube-proxy's kubeconfig", "/etc/kubernetes/proxy.conf", optional=True),
    *private("4.1.5", "4.1.6", "Kubelet's kubeconfig", "/etc/kubernetes/kubelet.conf"),
    *private("4.1.7", "4.1.8", "The cluster's CA", f"{PKI}/ca.crt", most=0o644),
    *private("4.1.9", "4.1.10", "Kubelet's configuration", "/var/lib/kubelet/config.yaml"),
    Check("4.2.1", "The kubelet's anonymous requests are off", kubelet("authentication.anonymous.enabled", NO)),
    Check("4.2.2", "The kubelet delegates authorization", kubelet("authorization.mode", equals("Webhook"))),
    Check("4.2.3", "The kubelet verifies clients' certificates", kubelet("authentication.x509.clientCAFile")),
    Check("4.2.4", "The kubelet's read-only port is off", kubelet("readOnlyPort", UNSET)),
    Check("4.2.5", "Idle streaming connections time out", kubelet("streamingConnectionIdleTimeout", unless("0s"))),
    Check("4.2.6", "The kubelet manages its iptables chains", kubelet("makeIPTablesUtilChains", YES)),
    Check("4.2.7", "The Node is called as its machine", Value("kubelet", NODE_NAME, UNSET)),
    Check("4.2.8", "The kubelet records events", kubelet("eventRecordQPS", at_least(1))),
    Check("4.2.9", "The kubelet's serving certificate is the cluster CA's", kubelet("serverTLSBootstrap", YES)),
    Check("4.2.10", "The kubelet's client certificate is rotated", kubelet("rotateCertificates", YES)),
    Check("4.2.11", "The kubelet's serving certificate is rotated", kubelet(f"featureGates.{ROTATION}", unless(False))),
    Check("4.2.12", "The kubelet accepts strong ciphers only", kubelet("tlsCipherSuites", CIPHERS)),
    Check("4.2.13", "Processes per pod are limited", kubelet("podPidsLimit", at_least(1))),
    Check(
        "4.2.14", "The default seccomp profile is on", kubelet("seccompDefault", YES),
        "It could break running workloads. The level `restricted` of Pod Security asks each pod for a profile.",
    ),
    Check("4.3.1", "kube-proxy's metrics listen on loopback", Value("kube-proxy", METRICS, LOOPBACK)),
)  # fmt: skip
