"""Patches for EC2 attachments.

A volume or private IP address belongs to one instance at a time. A network interface is deleted with its owner.
"""

from typing import Any, Final

from moto.core.responses import ActionResult
from moto.ec2.exceptions import EC2ClientError
from moto.ec2.models import EC2Backend
from moto.ec2.models.instances import Instance
from moto.ec2.models.nat_gateways import NatGatewayBackend
from moto.ec2.responses import EC2Response

from tests.emulation.providers.aws.corrections.patching import add_method, replace_method

ADDRESS_FILTERS: Final = ("addresses.private-ip-address", "private-ip-address")

original_assign_addresses = EC2Response.assign_private_ip_addresses
original_list_interfaces = EC2Backend.get_all_network_interfaces

original_prep_nics = Instance.prep_nics
original_delete_nat_gateway = NatGatewayBackend.delete_nat_gateway

original_attach_volume = EC2Backend.attach_volume


@replace_method(EC2Response)
def assign_private_ip_addresses(self: Any) -> Any:
    """Move an address from another interface only if the request allows reassignment. Never move a primary address."""
    requested, interface_id = set(self._get_param("PrivateIpAddresses", [])), self._get_param("NetworkInterfaceId")
    others = [interface for interface in self.ec2_backend.enis.values() if interface.id != interface_id]
    taken = {address: entry["Primary"] for other in others for address, entry in addresses(other).items()}
    if any(taken[address] for address in requested & set(taken)) or (
        requested & set(taken) and not self._get_bool_param("AllowReassignment", False)
    ):
        message = f"{sorted(requested & set(taken))} is already assigned, but move is not allowed."
        raise EC2ClientError("InvalidParameterValue", message)
    for other in others:
        other.private_ip_addresses = [entry for address, entry in addresses(other).items() if address not in requested]
    return original_assign_addresses(self)


@replace_method(EC2Backend)
def get_all_network_interfaces(self: Any, eni_ids: list[str] | None = None, filters: Any = None) -> Any:
    """Match address filters against all addresses of an interface. moto matches only the primary address."""
    other_filters = {name: values for name, values in (filters or {}).items() if name not in ADDRESS_FILTERS}
    requested = [set(values) for name, values in (filters or {}).items() if name in ADDRESS_FILTERS]
    interfaces = original_list_interfaces(self, eni_ids, other_filters)
    return [interface for interface in interfaces if all(values & set(addresses(interface)) for values in requested)]


def addresses(interface: Any) -> dict[str, Any]:
    return {entry["PrivateIpAddress"]: entry for entry in interface.private_ip_addresses}


@replace_method(Instance)
def prep_nics(self: Any, nic_spec: list[Any], *args: Any, **kwargs: Any) -> None:
    """Delete interfaces with their instance by default. AWS keeps only interfaces that existed before the instance."""
    original_prep_nics(self, nic_spec, *args, **kwargs)
    kept_ids = {spec.get("NetworkInterfaceId") for spec in nic_spec if spec.get("DeleteOnTermination") is not True}
    for interface in self.nics.values():
        interface.delete_on_termination = interface.id not in kept_ids


@replace_method(NatGatewayBackend)
def delete_nat_gateway(self: Any, nat_gateway_id: str) -> Any:
    """Also delete the gateway's network interface."""
    gateway = original_delete_nat_gateway(self, nat_gateway_id)
    self.enis.pop(gateway._eni.id, None)
    return gateway


@replace_method(EC2Backend)
def attach_volume(self: Any, volume_id: str, *args: Any, **kwargs: Any) -> Any:
    """Reject a volume that is already attached. moto would move the volume to the new instance."""
    if self.get_volume(volume_id).attachment:
        raise EC2ClientError("VolumeInUse", f"{volume_id} is already attached to an instance")
    return original_attach_volume(self, volume_id, *args, **kwargs)


@add_method(EC2Response)
def describe_instance_topology(self: Any) -> Any:
    """Return an empty list to the cloud controller manager. AWS reports topology only for large instance types."""
    return ActionResult({"Instances": []})
