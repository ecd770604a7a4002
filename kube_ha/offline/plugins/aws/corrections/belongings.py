"""A volume and a private address belong to one instance at a time, and interfaces go with their owner."""

from typing import Any, Final

from moto.core.responses import ActionResult
from moto.ec2.exceptions import EC2ClientError
from moto.ec2.models import EC2Backend
from moto.ec2.models.instances import Instance
from moto.ec2.models.nat_gateways import NatGatewayBackend
from moto.ec2.responses import EC2Response

from kube_ha.offline.plugins.aws.corrections.replacing import add, correct

BY_ADDRESS: Final = ("addresses.private-ip-address", "private-ip-address")

assign = EC2Response.assign_private_ip_addresses
listed = EC2Backend.get_all_network_interfaces

prepare = Instance.prep_nics
delete_gateway = NatGatewayBackend.delete_nat_gateway

attach = EC2Backend.attach_volume


@correct(EC2Response)
def assign_private_ip_addresses(self: Any) -> Any:
    """An address leaves whoever has it, if the request allows that. An interface's first address never leaves."""
    wanted, here = set(self._get_param("PrivateIpAddresses", [])), self._get_param("NetworkInterfaceId")
    others = [interface for interface in self.ec2_backend.enis.values() if interface.id != here]
    taken = {address: entry["Primary"] for other in others for address, entry in addresses(other).items()}
    if any(taken[address] for address in wanted & set(taken)) or (
        wanted & set(taken) and not self._get_bool_param("AllowReassignment", False)
    ):
        message = f"{sorted(wanted & set(taken))} is already assigned, but move is not allowed."
        raise EC2ClientError("InvalidParameterValue", message)
    for other in others:
        other.private_ip_addresses = [entry for address, entry in addresses(other).items() if address not in wanted]
    return assign(self)


@correct(EC2Backend)
def get_all_network_interfaces(self: Any, eni_ids: list[str] | None = None, filters: Any = None) -> Any:
    """Moto finds interfaces by their first address alone."""
    left = {name: values for name, values in (filters or {}).items() if name not in BY_ADDRESS}
    wanted = [set(values) for name, values in (filters or {}).items() if name in BY_ADDRESS]
    found = listed(self, eni_ids, left)
    return [interface for interface in found if all(values & set(addresses(interface)) for values in wanted)]


def addresses(interface: Any) -> dict[str, Any]:
    """An interface's addresses, with what moto keeps of each."""
    return {entry["PrivateIpAddress"]: entry for entry in interface.private_ip_addresses}


@correct(Instance)
def prep_nics(self: Any, nic_spec: list[Any], *more: Any, **others: Any) -> None:
    """Moto keeps those of an instance, unless the request says that they go; AWS keeps those that were there before."""
    prepare(self, nic_spec, *more, **others)
    staying = {given.get("NetworkInterfaceId") for given in nic_spec if given.get("DeleteOnTermination") is not True}
    for interface in self.nics.values():
        interface.delete_on_termination = interface.id not in staying


@correct(NatGatewayBackend)
def delete_nat_gateway(self: Any, nat_gateway_id: str) -> Any:
    """Its network interface goes with it."""
    gateway = delete_gateway(self, nat_gateway_id)
    self.enis.pop(gateway._eni.id, None)
    return gateway


@correct(EC2Backend)
def attach_volume(self: Any, volume_id: str, *where: Any, **how: Any) -> Any:
    """Moto would take it from the instance that has it."""
    if self.get_volume(volume_id).attachment:
        raise EC2ClientError("VolumeInUse", f"{volume_id} is already attached to an instance")
    return attach(self, volume_id, *where, **how)


@add(EC2Response)
def describe_instance_topology(self: Any) -> Any:
    """The cloud controller manager asks. AWS lists large machine types alone, with their nodes of the network."""
    return ActionResult({"Instances": []})
