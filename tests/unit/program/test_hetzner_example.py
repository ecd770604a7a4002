"""`examples/hetzner` with the real Hetzner SDK, under Pulumi's mocks."""

import json
import runpy
from pathlib import Path

import pulumi
import pytest

from kube_ha import testing
from kube_ha.hosts.ssh import Target

PROGRAM = Path(__file__).resolve().parents[3] / "examples/hetzner/__main__.py"
SERVER = "hcloud:index/server:Server"
PRIVATE_KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nlogin\n-----END OPENSSH PRIVATE KEY-----\n"
PUBLIC_KEY = "ssh-ed25519 AAAAlogin"
BALANCER_ADDRESS = "198.51.100.1"
PUBLIC_ADDRESSES = {"shop-1": "203.0.113.1", "shop-2": "203.0.113.2", "shop-3": "203.0.113.3"}
HOST_KEYS = {name: f"ssh-ed25519 AAAA{name[-1]}" for name in PUBLIC_ADDRESSES}
SSH_CIDRS = ["192.0.2.7/32"]


class HetznerMocks(testing.Mocks):
    """Adds Hetzner's numeric IDs, the public addresses and the OpenSSH keys."""

    def new_resource(self, args):
        if args.typ.startswith("hcloud:"):
            args.resource_id = str(1000 + len(self.resources))
        resource_id, outputs = super().new_resource(args)
        if args.typ == SERVER:
            outputs["ipv4Address"] = PUBLIC_ADDRESSES[args.name]
        elif args.typ == "hcloud:index/loadBalancer:LoadBalancer":
            outputs["ipv4"] = BALANCER_ADDRESS
        elif args.name == "login":
            outputs |= {"privateKeyOpenssh": PRIVATE_KEY, "publicKeyOpenssh": PUBLIC_KEY}
        return resource_id, outputs


def run(**config):
    """Return the example's result, and the options of each resource by type and name."""
    options = {}

    def program():
        pulumi.runtime.register_stack_transformation(lambda args: options.update({(args.type_, args.name): args.opts}))
        runpy.run_path(str(PROGRAM))

    return testing.run(program, config={"sshCidrs": SSH_CIDRS, **config}, mocks=HetznerMocks()), options


@pytest.fixture(scope="module")
def pinned():
    return run(hostKeys={name: f"{PUBLIC_ADDRESSES[name]} {key}" for name, key in HOST_KEYS.items()})


def is_secret(value):
    return isinstance(value, dict) and pulumi.runtime.rpc.is_rpc_secret(value)


def ssh_targets(result):
    return [Target.model_validate_json(host.inputs["ssh"]["value"]) for host in result.of_type("hosts:index:Host")]


def test_each_host_gets_the_addresses_and_keys_of_its_server(pinned):
    result, _ = pinned
    servers = {server.inputs["name"]: server.inputs["networks"][0]["ip"] for server in result.of_type(SERVER)}
    hosts = {host.name.removeprefix("shop-"): host.inputs["address"] for host in result.of_type("hosts:index:Host")}
    assert hosts == servers
    assert {
        target.name: (target.destination, target.host_key, target.user, target.private_key)
        for target in ssh_targets(result)
    } == {name: (address, HOST_KEYS[name], "root", PRIVATE_KEY) for name, address in PUBLIC_ADDRESSES.items()}


def test_the_private_key_is_only_in_secret_inputs_and_never_reaches_hetzner(pinned):
    result, _ = pinned
    for resource in result.resources:
        is_hetzner = resource.type.startswith("hcloud:")
        visible = [value for value in resource.inputs.values() if is_hetzner or not is_secret(value)]
        assert "PRIVATE KEY" not in json.dumps(visible), resource.name
    (key,) = result.of_type("hcloud:index/sshKey:SshKey")
    assert key.inputs["publicKey"] == PUBLIC_KEY
    assert [server.inputs["sshKeys"] for server in result.of_type(SERVER)] == [[key.id]] * 3


def test_the_endpoint_is_the_load_balancer_in_front_of_all_servers(pinned):
    result, options = pinned
    (service,) = result.of_type("hcloud:index/loadBalancerService:LoadBalancerService")
    assert result.outputs["endpoint"] == f"https://{BALANCER_ADDRESS}:{service.inputs['listenPort']:.0f}"
    assert (service.inputs["protocol"], service.inputs["healthCheck"]["http"]["path"]) == ("tcp", "/readyz")
    targets = result.of_type("hcloud:index/loadBalancerTarget:LoadBalancerTarget")
    assert {(target.inputs["serverId"], target.inputs["usePrivateIp"]) for target in targets} == {
        (int(server.id), True) for server in result.of_type(SERVER)
    }
    dependencies = [
        type(resource).__name__ for resource in options["kube-ha:index:HostsControlPlane", "shop"].depends_on
    ]
    assert (dependencies.count("LoadBalancerService"), dependencies.count("LoadBalancerTarget")) == (1, 3)


def test_servers_are_spread_firewalled_and_protected(pinned):
    result, options = pinned
    (group,) = result.of_type("hcloud:index/placementGroup:PlacementGroup")
    (firewall,) = result.of_type("hcloud:index/firewall:Firewall")
    assert [(rule["port"], rule["sourceIps"]) for rule in firewall.inputs["rules"]] == [("22", SSH_CIDRS)]
    for server in result.of_type(SERVER):
        assert (server.inputs["placementGroupId"], server.inputs["firewallIds"]) == (int(group.id), [int(firewall.id)])
        assert server.inputs["deleteProtection"] and options[SERVER, server.name].protect
        assert {"image", "userData", "sshKeys"} <= set(options[SERVER, server.name].ignore_changes)


def test_the_first_preview_works_with_unknown_addresses_and_keys(monkeypatch):
    set_mocks = pulumi.runtime.set_mocks
    monkeypatch.setattr(pulumi.runtime, "set_mocks", lambda mocks, **args: set_mocks(mocks, **args | {"preview": True}))

    class PreviewMocks(testing.Mocks):
        def new_resource(self, args):
            resource_id, outputs = super().new_resource(args)
            return (None, {}) if args.typ.startswith("hcloud:") or args.name == "login" else (resource_id, outputs)

    result = testing.run(PROGRAM, config={"sshCidrs": SSH_CIDRS}, mocks=PreviewMocks())
    addresses = [host.inputs.get("address") for host in result.of_type("hosts:index:Host")]
    assert [isinstance(address, str) for address in addresses] == [False] * 3


@pytest.mark.parametrize(("config", "expected"), [({}, False), ({"acceptNewHostKeys": True}, True)])
def test_unknown_host_keys_are_accepted_only_on_request(config, expected):
    result, _ = run(**config)
    assert [(target.host_key, target.accept_new_host_keys) for target in ssh_targets(result)] == [("", expected)] * 3
