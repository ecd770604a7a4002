"""Kernel settings that pods need on every machine."""

from typing import Final

SYSCTLS: Final = {
    # The machine routes traffic for its pods.
    "net.ipv4.ip_forward": "1",
    # Replies between two pods on one bridge must pass the rules that translated the Service address.
    "net.bridge.bridge-nf-call-iptables": "1",
    # Conntrack timeout in seconds for unanswered connections. With the default of 120, a client that reuses its source
    # port is sent to a dead pod long after the pod has left the Service (measured).
    "net.netfilter.nf_conntrack_tcp_timeout_syn_sent": "3",
}
MODULES: Final = ("overlay", "br_netfilter", "nf_tables", "nf_conntrack", "xt_NFQUEUE")
"""Kernel modules that pods need.

The source build of kube-network-policies uses `xt_NFQUEUE` in a table of the family `inet`, for which the kernel does
not load it on demand. Without the module, that program keeps running but enforces nothing.

A module can fail to load in a container, or if it is built into the kernel. Such failures are ignored. Only a failure
to apply the sysctl settings is an error.
"""
