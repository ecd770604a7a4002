"""Keepalived configuration, which keeps the virtual IP on a healthy load balancer."""

from ipaddress import ip_interface
from typing import Final

from kube_ha.node.balancers.haproxy import CONFIGURATION as HAPROXY_CONFIGURATION
from kube_ha.node.balancers.haproxy import UNIT as HAPROXY_UNIT
from kube_ha.node.balancers.haproxy import unit
from kube_ha.node.base.machine import Balancing, Machine, Role
from kube_ha.node.base.timeouts import VRRP_ADVERTISEMENT_SECONDS
from kube_ha.node.overload.budget import AHEAD_OF_PODS

UNIT: Final = "kube-ha-address.service"
CONFIGURATION: Final = "/etc/kube-ha/address.conf"
RULES: Final = "/etc/kube-ha/address.nft"
INTERFACE: Final = Balancing.model_fields["interface"].default
SYSCTLS: Final = {"net.ipv4.conf.all.arp_ignore": "1", "net.ipv4.conf.all.arp_announce": "2"}
RUNTIME_FOLDER: Final = "kube-ha-balancer"
STATE: Final = f"/run/{RUNTIME_FOLDER}/haproxy-is-down"
"""Path of the file that Keepalived watches for the proxy's state. It holds 0 while the proxy runs, and 1 otherwise.

Keepalived's `track_process` cannot be used, because the kernel does not send process events to containers.
"""


NO_BACKEND_FILE: Final = f"/run/{RUNTIME_FOLDER}/reaches-no-master"
"""File in which the agent writes 1 if this load balancer reaches no control plane node, and 0 otherwise."""

IN_FLIGHT_SECONDS: Final = 0.05
"""Time that HAProxy keeps serving after the virtual IP has moved to the other load balancer. Most open requests finish
in this time. It must be shorter than a client's retry delay, because the other load balancer would reset the
connection.
"""

STOP_TIMEOUT_SECONDS: Final = 5
"""Time after which Keepalived is killed if it has not released the virtual IP."""

PRIORITY_PENALTY: Final = 100
"""Amount by which a load balancer's VRRP priority drops while it cannot reach any control plane node. It then ranks
below every load balancer that can reach one.
"""

FAULT_PENALTIES: Final = 3
"""Value of `NO_BACKEND_FILE` that makes Keepalived release the virtual IP. A penalty from 254 on is a fault."""

TAKEOVER_SECONDS: Final = 4 * VRRP_ADVERTISEMENT_SECONDS
"""Time that a newly started Keepalived needs before it can take over the virtual IP. It equals three VRRP advertisement
intervals plus the skew time.

If the other load balancer stops earlier, no machine holds the virtual IP for 0.7 s (measured).
"""

REFRESH_SECONDS: Final = 60
"""Interval at which a load balancer machine announces the virtual IP again.

It is long, because a machine that was cut off keeps the address for up to 0.7 s after its return. An announcement in
that time would draw the clients to it.
"""
HOST_REFRESH_SECONDS: Final = 3
"""Interval at which one of the user's own servers announces the virtual IP again.

A removed host that returns takes the address until it notices its removal, and routers then keep its MAC address. A
short interval is safe there, because a host that is cut off releases the address.
"""

STANDS_BY: Final = "balancer_stands_by"
"""Name of the agent metric that is 1 once this load balancer can take over the virtual IP. The common metric prefix is
omitted.
"""

RAW_SOCKETS: Final = "proc/net/raw"
"""Path of the kernel's list of raw sockets, which shows whether Keepalived listens for VRRP. See proc(5)."""

PROTOCOL: Final = 112
"""IP protocol number of VRRP (RFC 9568)."""


def render(machine: Machine) -> str:
    balancing = machine.balancing
    if balancing is None:
        raise ValueError(
            f"cannot configure Keepalived on {machine.role} {machine.name}: the machine configuration has no"
            " `balancing` section"
        )
    return f"""\
global_defs {{
  router_id {machine.name}
  vrrp_version 3
  # Routers must learn of a move at once, and again in case the first announcement was lost.
  vrrp_garp_master_repeat 3
  vrrp_garp_master_delay 1
  vrrp_garp_master_refresh {REFRESH_SECONDS if machine.role is Role.BALANCER else HOST_REFRESH_SECONDS}
  # After a silent cut both have the address. The one that gives it up tells the other, which announces itself anew:
  # without, routers that know the wrong one keep it (measured: the address was dead for 1.8 to 2.8 s).
  vrrp_higher_prio_send_advert true
  # A balancer that gets no processor time for 0.46 s sends no advertisement and loses the address for nothing. Where
  # the kernel does not give real time to control groups, the unit's `Nice` is what is left.
  vrrp_rt_priority 50
}}

track_file haproxy_is_down {{
  file "{STATE}"
}}

track_file reaches_no_master {{
  file "{NO_BACKEND_FILE}"
  init_file 0
}}

vrrp_instance api {{
  # nopreempt wants both to begin as BACKUP. A balancer that returns does not take the address back: every move ends
  # the connections through it, and both are equal.
  state BACKUP
  nopreempt
  interface {balancing.interface}
  virtual_router_id {balancing.router_id}
  priority {_priority(machine, balancing)}
  advert_int {VRRP_ADVERTISEMENT_SECONDS}
  unicast_src_ip {machine.address}
{_peers(machine, balancing)}  virtual_ipaddress {{
    {balancing.virtual_address} dev {balancing.interface}
  }}
  track_file {{
    # Weight 0: a fault, which gives the address away at once, whatever the priorities.
    haproxy_is_down weight 0
    # A balancer that was cut off still has the address when it returns, and the one that took over keeps it: every move
    # ends the connections through it. No fault, since where no master is ready none of the balancers reaches one.
    reaches_no_master weight -{PRIORITY_PENALTY}
  }}
}}
"""


def _priority(machine: Machine, balancing: Balancing) -> int:
    names = [balancer.name for balancer in balancing.balancers]
    if machine.name not in names:
        raise ValueError(
            f"cannot configure Keepalived: machine {machine.name} is not one of the balancers {', '.join(names)}"
        )
    # High priorities shorten a takeover, because the skew is (256 - priority) / 256 of an advertisement interval.
    return 250 - names.index(machine.name)


def _peers(machine: Machine, balancing: Balancing) -> str:
    others = [balancer.address for balancer in balancing.balancers if balancer.name != machine.name]
    if not others:
        return ""
    lines = "".join(f"    {address}\n" for address in others)
    return f"  check_unicast_src\n  unicast_peer {{\n{lines}  }}\n"


def rules(balancing: Balancing) -> str:
    """Render the nftables script that drops advertisements for this virtual router from other machines.

    Keepalived ignores them too, but each one restarts its timer. The address's holder would then stop advertising, and
    the other load balancers would also take the address.
    """
    addresses = ", ".join(balancer.address for balancer in balancing.balancers)
    return f"""\
table ip kube-ha-address
delete table ip kube-ha-address
table ip kube-ha-address {{
  chain input {{
    type filter hook input priority filter; policy accept;
    ip protocol {PROTOCOL} @th,8,8 {balancing.router_id} ip saddr != {{ {addresses} }} drop
  }}
}}
"""


def vrrp_sockets(raw_sockets: str) -> frozenset[str]:
    """Return the inodes of Keepalived's VRRP sockets, given the content of /proc/net/raw.

    The set is empty while Keepalived is not running, and changes when Keepalived restarts.
    """
    _, *rows = [line.split() for line in raw_sockets.splitlines()]
    return frozenset(row[9] for row in rows if int(row[1].rpartition(":")[2], 16) == PROTOCOL)


def balancer_service() -> str:
    return unit(
        description="kube-ha: load balancer in front of the API servers",
        configuration=HAPROXY_CONFIGURATION,
        runtime_folder=RUNTIME_FOLDER,
        directives=balancer_directives(),
    )


def proxy_service(start: str) -> str:
    """Render the systemd unit for Nginx or Envoy.

    `start` holds the unit directives that start the proxy. The start must not complete until the proxy listens.
    """
    directives = "".join(f"{directive}\n" for directive in balancer_directives())
    return f"""\
[Unit]
Description=kube-ha: load balancer in front of the API servers
After=network.target
StartLimitIntervalSec=0

[Service]
# None of its ports takes root.
User=www-data
NoNewPrivileges=yes
RuntimeDirectory={RUNTIME_FOLDER}
{start}{directives}Nice=-10
KillMode=mixed
Restart=always
RestartSec=100ms
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
"""


def balancer_directives() -> tuple[str, ...]:
    """Return the systemd directives that write the proxy's state to the file that Keepalived watches."""
    return (
        "RuntimeDirectoryPreserve=yes",
        f"ExecStartPost=/bin/sh -c 'echo 0 > {STATE}'",
        f"ExecStopPost=/bin/sh -c 'echo 1 > {STATE}'",
    )


def service(machine: Machine) -> str:
    """Render Keepalived's systemd unit.

    When the unit stops, the virtual IP moves to the other load balancer within milliseconds. The unit keeps a copy of
    the address on `lo`, hidden from ARP. HAProxy can then finish open requests and close its connections. Otherwise,
    clients would notice the lost connections only through errors or timeouts.

    Raises:
        ValueError: `machine.balancing` is not set.
    """
    if machine.balancing is None:
        raise ValueError(
            f"cannot configure Keepalived on {machine.role} {machine.name}: the machine configuration has no"
            " `balancing` section"
        )
    address = ip_interface(machine.balancing.virtual_address).ip
    return f"""\
[Unit]
Description=kube-ha: the balancers' virtual address
After=network.target {HAPROXY_UNIT}
Wants={HAPROXY_UNIT}
StartLimitIntervalSec=0

[Service]
Type=simple
# Gone with the process: a number left behind that another process has by now would keep Keepalived from starting.
RuntimeDirectory=kube-ha-address
# Without the machine's own address, Keepalived would stay in the state FAULT, also after the address has appeared.
ExecStartPre=/bin/sh -c 'until ip -4 -oneline address show to {machine.address} | grep -q .; do sleep 0.2; done'
ExecStartPre=/sbin/sysctl -q -w {" ".join(f"{name}={value}" for name, value in SYSCTLS.items())}
ExecStartPre=/sbin/ip address flush dev lo to {address}
ExecStartPre=-/usr/bin/env nft --file {RULES}
ExecStart=/usr/bin/env keepalived --dont-fork --vrrp --use-file={CONFIGURATION} --log-console --no-syslog \\
  --pid=/run/kube-ha-address/keepalived.pid --vrrp_pid=/run/kube-ha-address/vrrp.pid
ExecReload=-/usr/bin/env nft --file {RULES}
ExecReload=/bin/kill -HUP $MAINPID
ExecStop=/bin/sh -c '{_release_commands(str(address), machine.balancing.interface)}'
# Keepalived itself would stay a second after the address has left, and HAProxy as long.
KillSignal=SIGKILL
SuccessExitStatus=SIGKILL
KillMode=mixed
TimeoutStopSec={STOP_TIMEOUT_SECONDS}
Nice=-10
{AHEAD_OF_PODS}OOMScoreAdjust=-999
Restart=always
RestartSec=100ms

[Install]
WantedBy=multi-user.target
"""


def _release_commands(address: str, interface: str) -> str:
    """Return shell commands that make Keepalived release the virtual IP `address`, and wait for the release.

    The commands do nothing if Keepalived has already exited.
    """
    return (
        '[ -n "$MAINPID" ] || exit 0; '
        f"ip address replace {address}/32 dev lo scope host; "
        "kill -TERM $MAINPID; "
        f"while ip -4 -oneline address show dev {interface} to {address} | grep -q .; do sleep 0.01; done; "
        f"sleep {IN_FLIGHT_SECONDS}"
    )
