"""Defaults that the policy pack and workers also need. Neither loads the models that use them."""

from typing import Final

PATH: Final = "/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
"""Search path of kube-ha's services."""
KUBEADM_API_VERSION: Final = "kubeadm.k8s.io/v1beta4"
ETCD_QUOTA_BYTES: Final = 8 * 1024**3

LEADER_ELECTION: Final = {
    # After a leader is killed, failover takes 17 s on average and 23 s at most. After a graceful stop it is immediate,
    # because the scheduler releases its own lease and the agent releases the controller managers' leases.
    "leader-elect-lease-duration": "15s",
    "leader-elect-renew-deadline": "10s",
    "leader-elect-retry-period": "2s",
}

# These are not in `platforms/local.py`, so that the machines of other clouds do not receive that module.
LOCAL_MACHINE_API: Final = "http://169.254.169.254/v1"
"""Base URL at which a local stack's machines reach buckets and secrets (`kube_ha/local/cloud/machine_api.py`)."""
LOCAL_PROVIDER: Final = "local://"
