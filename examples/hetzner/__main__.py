"""A control plane on three Hetzner Cloud servers. Needs `pip install 'kube-ha[hosts]' pulumi-hcloud`. See README.md."""

import pulumi
import pulumi_hcloud as hcloud
import pulumi_tls as tls

from kube_ha.components.hosts import HostsControlPlane

LOCATION = "fsn1"
PRIVATE_ADDRESSES = {"shop-1": "10.20.0.11", "shop-2": "10.20.0.12", "shop-3": "10.20.0.13"}
API_PORT = 6443

config = pulumi.Config()
ssh_cidrs = config.require_object("sshCidrs")
host_keys = config.get_object("hostKeys", {})
is_protected = config.get_bool("deletionProtection", True)
# Hetzner's `delete_protection` does not stop Pulumi, because the provider removes it before a deletion.
protect = pulumi.ResourceOptions(protect=is_protected)

network = hcloud.Network("shop", ip_range="10.20.0.0/16", delete_protection=is_protected, opts=protect)
subnet = hcloud.NetworkSubnet(
    "shop",
    network_id=network.id.apply(int),
    type="cloud",
    network_zone="eu-central",
    ip_range="10.20.0.0/24",
    opts=protect,
)
# The firewall filters only the public interfaces. The cluster and the load balancer use the private network.
firewall = hcloud.Firewall(
    "shop", rules=[{"direction": "in", "protocol": "tcp", "port": "22", "source_ips": ssh_cidrs}]
)
placement_group = hcloud.PlacementGroup("shop", type="spread")
login_key = tls.PrivateKey("login", algorithm="ED25519", opts=protect)
authorized_key = hcloud.SshKey("shop", public_key=login_key.public_key_openssh)

servers = {
    name: hcloud.Server(
        name,
        # This name becomes the hostname, which must match the name in `hosts`.
        name=name,
        server_type="cx33",
        image="debian-13",
        location=LOCATION,
        placement_group_id=placement_group.id.apply(int),
        networks=[{"subnet_id": subnet.id, "ip": address, "alias_ips": []}],
        firewall_ids=[firewall.id.apply(int)],
        ssh_keys=[authorized_key.id],
        delete_protection=is_protected,
        rebuild_protection=is_protected,
        # A change of one of these properties would replace all servers at once, and etcd's data with them.
        opts=protect.merge(pulumi.ResourceOptions(ignore_changes=["image", "userData", "sshKeys"])),
    )
    for name, address in PRIVATE_ADDRESSES.items()
}

# Hetzner's networks route only the addresses that Hetzner assigned, so `virtual_address` (VRRP) does not work.
balancer = hcloud.LoadBalancer(
    "api", load_balancer_type="lb11", location=LOCATION, delete_protection=is_protected, opts=protect
)
attachment = hcloud.LoadBalancerNetwork(
    "api", load_balancer_id=balancer.id.apply(int), subnet_id=subnet.id, ip="10.20.0.10"
)
service = hcloud.LoadBalancerService(
    "api",
    load_balancer_id=balancer.id,
    protocol="tcp",
    listen_port=API_PORT,
    destination_port=API_PORT,
    # A stopping API server fails `/readyz` for 7 s before it exits. Two checks at the shortest interval fit into that.
    health_check={
        "protocol": "http",
        "port": API_PORT,
        "interval": 3,
        "timeout": 2,
        "retries": 2,
        "http": {"path": "/readyz", "tls": True, "status_codes": ["200"]},
    },
)
targets = [
    hcloud.LoadBalancerTarget(
        name,
        load_balancer_id=balancer.id.apply(int),
        type="server",
        server_id=server.id.apply(int),
        use_private_ip=True,
        opts=pulumi.ResourceOptions(depends_on=[attachment]),
    )
    for name, server in servers.items()
]

cluster = HostsControlPlane(
    "shop",
    scenario="production",
    pod_security={"level": "baseline"},
    overload={"protect": True},
    hosts=[
        {"name": name, "address": server.networks[0].ip, "ssh": server.ipv4_address, "host_key": host_keys.get(name)}
        for name, server in servers.items()
    ],
    ssh={
        "user": "root",
        "private_key": login_key.private_key_openssh,
        "accept_new_host_keys": config.get_bool("acceptNewHostKeys", False),
    },
    load_balancer={"endpoint": balancer.ipv4},
    deletion_protection=is_protected,
    opts=pulumi.ResourceOptions(depends_on=[service, *targets]),
)

pulumi.export("endpoint", cluster.endpoint)
pulumi.export("kubeconfig", cluster.kubeconfig)
pulumi.export("sshPrivateKey", login_key.private_key_openssh)
