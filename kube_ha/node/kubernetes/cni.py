"""The pod network: the reference plugins on a bridge of each node, and routes that the cloud keeps between nodes."""

import ipaddress
from typing import Any, Final

BINARIES: Final = "/opt/cni/bin"
CONFIGURATION: Final = "/etc/cni/net.d/10-kube-ha.conflist"
TEMPLATE: Final = "/etc/kube-ha/pod-network.template"
"""Not in the folder of `CONFIGURATION`, of which all is read."""
RULES: Final = "/etc/kube-ha/pods.nft"
METADATA: Final = "169.254.169.254"
"""The address at which clouds tell a machine who it is, and give it the credentials of its role."""
BRIDGE: Final = "cni0"


NODE_PREFIX: Final = 24
"""Of each Node's part of the pod network, as the controller manager deals them out."""


class PodCidrError(ValueError):
    """A Node's pod CIDR that no pod network can be made from."""


def render(node_cidr: str, pod_cidr: str) -> dict[str, Any]:
    """The conflist of a node that has `node_cidr` of the cluster's `pod_cidr`.

    Raises:
        PodCidrError: `node_cidr` is not a Node's part of `pod_cidr`.
    """
    check(node_cidr, pod_cidr)
    return _conflist(node_cidr)


def check(node_cidr: str, pod_cidr: str) -> None:
    """A Node may say what it likes when it registers; the network sends it no more than a Node's part.

    Raises:
        PodCidrError: `node_cidr` is not one of `pod_cidr`.
    """
    cluster = ipaddress.IPv4Network(pod_cidr)
    try:
        node = ipaddress.IPv4Network(node_cidr)
    except ValueError:
        node = None
    if node is None or not cluster.supernet_of(node) or node.prefixlen != NODE_PREFIX:
        raise PodCidrError(f"the Node's podCIDR {node_cidr} is not a /{NODE_PREFIX} of the cluster's {pod_cidr}")


def template() -> dict[str, Any]:
    """The conflist of a node without an agent: containerd fills in the pod CIDR when the kubelet tells it."""
    return _conflist("{{.PodCIDR}}")


def _conflist(subnet: str) -> dict[str, Any]:
    return {
        "cniVersion": "1.0.0",
        "name": "kube-ha",
        "plugins": [
            {
                "type": "bridge",
                "bridge": BRIDGE,
                "isGateway": True,
                # A pod reaches itself through its own Service.
                "hairpinMode": True,
                # The plugin would hide a pod's address from pods of other nodes too: `rules` do not.
                "ipMasq": False,
                "ipam": {
                    "type": "host-local",
                    "ranges": [[{"subnet": subnet}]],
                    "routes": [{"dst": "0.0.0.0/0"}],
                },
            },
            {"type": "portmap", "capabilities": {"portMappings": True}},
        ],
    }


def replaceable(path: str) -> bool:
    """Whether a plugin of the user's may overwrite this file: Calico brings `portmap`, `loopback` and `host-local`."""
    return path.startswith(f"{BINARIES}/")


def rules(pod_cidr: str | None, service_cidr: str) -> str:
    """An nftables script, loaded as a whole before containerd starts: what pods may reach, and with which address.

    `pod_cidr`: pods leave this network with their node's address. None: a plugin of the user's sees to that.

    Until kube-proxy has written its rules, the default route would take a request for a Service to whoever has that
    address outside. Dropped, it leaves no connection behind, so the client's next SYN is translated. Only at the
    machine's own interfaces (eth0, ens5, enX0): Calico's eBPF mode routes Services to a device of its own.
    """
    translation = f"""\
  chain postrouting {{
    type nat hook postrouting priority srcnat; policy accept;
    ip saddr {pod_cidr} ip daddr != {pod_cidr} fib daddr type != local masquerade
  }}
"""
    return f"""\
table ip kube-ha
delete table ip kube-ha
table ip kube-ha {{
  chain forward {{
    type filter hook forward priority filter; policy accept;
    # What is forwarded comes from a pod, which would act with its machine's role.
    ip daddr {METADATA} reject with icmp type admin-prohibited
  }}
  chain untranslated {{
    type filter hook postrouting priority filter; policy accept;
    ip daddr {service_cidr} oifname "e*" drop
  }}
{translation if pod_cidr else ""}}}
"""
