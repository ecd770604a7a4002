"""Define which machine roles may read each secret. The rules are the same in every cloud's secret store."""

from collections.abc import Mapping

from kube_ha.node.boot.machine import Role


def readers(*, external_etcd: bool) -> Mapping[str, frozenset[Role]]:
    """Return the roles that may read each secret, by secret name.

    Only machines that run etcd read the peer CA, so with external etcd a compromised control plane node cannot join as
    a member. Control plane nodes read the etcd client CA to issue the API server's client certificate.
    """
    masters = frozenset({Role.MASTER})
    members = frozenset({Role.MEMBER}) if external_etcd else masters
    return {
        "kubernetes-ca": masters,
        "front-proxy-ca": masters,
        "service-account": masters,
        "encryption-at-rest": masters,
        "bootstrap-token": masters,
        "etcd-client-ca": masters | members,
        "etcd-peer-ca": members,
    }
