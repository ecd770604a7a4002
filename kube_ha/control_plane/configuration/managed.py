"""The flags and kubelet fields that kube-ha sets itself and relies on, each with advice for the user."""

from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Final


def _use(setting: str) -> str:
    return f"Use the setting `{setting}` instead"


ADDRESSES: Final = "Load balancers and health checks depend on it, so remove it"
CERTIFICATES: Final = "kube-ha issues and rotates the certificates and keys, so remove it"
STORAGE: Final = "Backups and restores depend on it, so remove it"
MEMBERSHIP: Final = "The agents form and repair the etcd cluster, so remove it"
NODES: Final = "Nodes cannot join or be repaired without it, so remove it"
KUBECONFIGS: Final = "kubeconfig authentication-kubeconfig authorization-kubeconfig"

MANAGED: Final[Mapping[str, Mapping[str, str]]] = {
    "kube-apiserver": {
        "feature-gates": _use("featureGates"),
        "service-cluster-ip-range": _use("network.serviceCidr"),
        "admission-control-config-file": _use("apiServer.admissionConfig"),
        "audit-policy-file": _use("apiServer.auditPolicy"),
        "audit-webhook-config-file": _use("apiServer.auditWebhook"),
        "authentication-config anonymous-auth": _use("apiServer.authenticationConfig"),
        "authorization-config": _use("apiServer.authorizationConfig"),
        "oidc-*": "Use the setting `authentication.oidc` or `apiServer.authenticationConfig` instead",
        "tls-cert-file tls-private-key-file": "Use the setting `apiServer.certSANs` or the flag tls-sni-cert-key",
        "audit-log-path audit-log-format audit-log-compress": "Agents upload the audit log to the bucket, so remove it",
        "advertise-address bind-address secure-port endpoint-reconciler-type": ADDRESSES,
        "shutdown-delay-duration shutdown-send-retry-after": ADDRESSES,
        "etcd-servers* etcd-cafile etcd-certfile etcd-keyfile etcd-prefix storage-backend": STORAGE,
        "encryption-provider-config*": CERTIFICATES,
        "client-ca-file requestheader-client-ca-file proxy-client-*-file service-account-*key-file": CERTIFICATES,
        "kubelet-client-* kubelet-certificate-authority": CERTIFICATES,
        "enable-bootstrap-token-auth": NODES,
    },
    "kube-controller-manager": {
        "feature-gates": _use("featureGates"),
        "cluster-cidr": _use("network.podCidr"),
        "service-cluster-ip-range": _use("network.serviceCidr"),
        "secure-port leader-elect-resource-*": ADDRESSES,
        f"{KUBECONFIGS} cluster-signing-*-file *-ca-file service-account-private-key-file": CERTIFICATES,
        "allocate-node-cidrs cloud-provider cluster-name": NODES,
    },
    "kube-scheduler": {
        "feature-gates": _use("featureGates"),
        "config": _use("scheduler.config"),
        "secure-port leader-elect-resource-*": ADDRESSES,
        KUBECONFIGS: CERTIFICATES,
    },
    "etcd": {
        "heartbeat-interval": _use("etcd.heartbeatMs"),
        "election-timeout": _use("etcd.electionMs"),
        "quota-backend-bytes": _use("etcd.quotaGb"),
        "data-dir wal-dir config-file": STORAGE,
        "listen-* advertise-client-urls": ADDRESSES,
        "name initial-advertise-peer-urls initial-cluster* discovery* force-new-cluster": MEMBERSHIP,
        "max-learners pre-vote strict-reconfig-check logger log-format log-outputs": MEMBERSHIP,
        "experimental-initial-corrupt-check experimental-compact-hash-check-enabled": "It is always on, so remove it",
        "*cert-file *key-file *ca-file *crl-file *cert-auth *auto-tls *cert-allowed-*": CERTIFICATES,
    },
    "kubelet": {
        "clusterDomain": _use("network.dnsDomain"),
        "registerWithTaints": _use("workers[N].taints"),
        "port healthzPort healthzBindAddress enableServer": ADDRESSES,
        "rotateCertificates serverTLSBootstrap tlsCertFile tlsPrivateKeyFile": CERTIFICATES,
        "cgroupDriver containerRuntimeEndpoint nodeLeaseDurationSeconds podLogsDir providerID": NODES,
        "registerNode staticPodPath": NODES,
    },
}
"""Maps each component to its managed names and their advice. A key lists names or glob patterns."""


def advice(component: str, name: str) -> str | None:
    """Return what to do instead of setting a flag or kubelet field that kube-ha manages, or None if it is free."""
    for patterns, text in MANAGED[component].items():
        if any(fnmatchcase(name, pattern) for pattern in patterns.split()):
            return text
    return None


def reject(component: str, name: str) -> None:
    if (text := advice(component, name)) is not None:
        raise ValueError(f"kube-ha manages this {'field' if component == 'kubelet' else 'flag'}. {text}")
