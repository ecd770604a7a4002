"""Settings of the user's own servers (`cloud: hosts`): the hosts, SSH, and the bucket for backups."""

import re
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network
from typing import Annotated, Final, Self
from urllib.parse import urlsplit

from pydantic import AfterValidator, ConfigDict, Field, field_validator, model_validator

from kube_ha.node.hosts.release import HostRole
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.group import Group
from kube_ha.settings.network import validate_range
from kube_ha.settings.traits import (
    IN_PLACE,
    REFUSED,
    ROLL,
    Secrecy,
    change,
)

MAX_HOSTS: Final = 100
"""Largest number of hosts. Every update connects to all of them, and the pod network sends ARP requests to all."""
DEFAULT_GROUP: Final = "default"
MIN_PASSPHRASE: Final = 16

NAME: Final = re.compile(r"(?=.{1,63}$)[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*")
DESTINATION: Final = re.compile(r"(?:(?P<user>\w[\w.@-]*)@)?(?P<host>\w[\w.-]*)(?::(?P<port>\d{1,5}))?", re.ASCII)
ZONE: Final = r"^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$"
HOST_KEY: Final = re.compile(r"(?:\S+\s+)??((?:ssh|ecdsa|sk)-[\w@.-]+)\s+([A-Za-z0-9+/]+=*)(?:\s.*)?")
"""Pattern of a public key, which may be a line from a `.pub` file or from `ssh-keyscan`."""
MEMBER_CHANGE: Final = change(ROLL + REFUSED, "A majority of etcd must stay as it is.")


def _validate_destination(text: str) -> str:
    match = DESTINATION.fullmatch(text)
    if match is None or not 0 < int(match["port"] or 22) < 2**16:
        raise ValueError("expected [user@]host[:port], such as admin@a.example.com")
    return text


Destination = Annotated[str, AfterValidator(_validate_destination)]


class HostSettings(Group):
    """A Linux server that kube-ha reaches through SSH."""

    model_config = ConfigDict(str_strip_whitespace=True, coerce_numbers_to_str=True)

    name: Annotated[str, MEMBER_CHANGE]
    """The server's hostname in lower case, which becomes the name of its Node."""
    address: Annotated[str, MEMBER_CHANGE]
    """Fixed IPv4 address on one of the server's interfaces, at which the other hosts reach it."""
    role: Annotated[HostRole, MEMBER_CHANGE] = HostRole.CONTROL_PLANE
    """Role of the host. Control plane hosts also run etcd, unless some hosts have the role `etcd`."""
    zone: Annotated[str | None, change(ROLL)] = Field(default=None, pattern=ZONE)
    """Failure domain of the host, such as a rack or a hypervisor. Default: the host's name."""
    group: Annotated[str | None, change(ROLL)] = None
    """Name of the entry of `workers` that gives a worker its labels, taints and kubelet settings."""
    ssh: Annotated[Destination | None, change(IN_PLACE)] = None
    """SSH destination as [user@]host[:port], or an alias from your SSH configuration. Default: `address`."""
    host_key: Annotated[str | None, change(IN_PLACE)] = None
    """The server's public SSH key, as in /etc/ssh/ssh_host_ed25519_key.pub. Default: the key in your known_hosts."""
    etcd_device: Annotated[str | None, MEMBER_CHANGE] = Field(default=None, pattern=r"^/dev/[\w./:+@=-]+$")
    """A blank disk for etcd's data, such as /dev/disk/by-id/nvme-…. Default: the folder /var/lib/etcd."""

    @field_validator("name")
    @classmethod
    def validate_name(cls, value: str) -> str:
        if not NAME.fullmatch(value):
            raise ValueError("expected a hostname of up to 63 lower-case letters, digits, hyphens and dots")
        return value

    @field_validator("address")
    @classmethod
    def validate_address(cls, value: str) -> str:
        if UNKNOWN not in value:
            try:
                address = IPv4Address(value)
            except ValueError:
                raise ValueError("expected an IPv4 address, such as 192.0.2.11. Put a DNS name in `ssh`") from None
            validate_range(IPv4Network(address))
        return value

    @field_validator("host_key")
    @classmethod
    def validate_host_key(cls, value: str | None) -> str | None:
        if value is None or UNKNOWN in value:
            return value
        if (match := HOST_KEY.fullmatch(value)) is None:
            raise ValueError("expected one public key, such as `ssh-ed25519 AAAAC3…`, and not a fingerprint")
        return f"{match[1]} {match[2]}"

    @model_validator(mode="after")
    def validate_group(self) -> Self:
        if self.group is not None and self.role is not HostRole.WORKER:
            raise ValueError("`group` applies only to workers. Add `role: worker`, or remove `group`")
        return self

    @property
    def failure_zone(self) -> str:
        return self.zone or self.name

    @property
    def worker_group(self) -> str:
        return self.group or DEFAULT_GROUP


class SshSettings(Group):
    """How kube-ha connects to the hosts. Your SSH configuration and agent apply too."""

    user: str | None = Field(default=None, pattern=r"^\w[\w.@-]*$")
    """User who logs in: root, or a user who may run sudo without a password. Default: what ssh would use."""
    config_file: str | None = Field(default=None, pattern=r'^[^"\n]+$')
    """Path of an SSH configuration to use instead of ~/.ssh/config."""
    jump_host: Destination | None = None
    """Bastion as [user@]host[:port]. Default: `ProxyJump` from your SSH configuration."""
    private_key: Annotated[str | None, Secrecy.LOGIN] = None
    """Private key without a passphrase, as a secret. Default: your SSH agent and your usual keys."""
    accept_new_host_keys: bool = False
    """Trust the key of a host that is not in known_hosts yet, and record it there. A changed key is always refused."""

    @field_validator("private_key")
    @classmethod
    def validate_private_key(cls, value: str | None) -> str | None:
        if value is None or UNKNOWN in value:
            return value
        if "PRIVATE KEY-----" not in value:
            raise ValueError("expected the content of a private key file, and not its path or the public key")
        return value.replace("\r\n", "\n").lstrip("\ufeff")


class BucketSettings(Group):
    """An S3-compatible bucket that receives copies of the backups."""

    url: str
    """The bucket's endpoint and name, such as https://s3.example.com/backups."""
    region: str = Field(default="us-east-1", pattern=r"^[\w-]+$")
    """Region with which requests are signed."""
    access_key_id: Annotated[str, Secrecy.SECRET] = Field(min_length=1)
    """ID of an access key that may list, read, write and delete objects in the bucket."""
    secret_access_key: Annotated[str, Secrecy.LOGIN] = Field(min_length=1)
    """Secret part of that access key."""
    passphrase: Annotated[str, Secrecy.LOGIN] = Field(min_length=MIN_PASSPHRASE)
    """Secret of 16 or more characters that encrypts the cluster's keys in the bucket. Keep a copy outside the cluster
    and outside Pulumi's state, because a recovery from the bucket needs it.
    """

    @field_validator("url")
    @classmethod
    def validate_url(cls, value: str) -> str:
        url = urlsplit(value.strip().rstrip("/"))
        has_name = re.fullmatch(r"/[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]", url.path)
        if url.scheme not in ("http", "https") or not url.hostname or not has_name or url.username or url.query:
            raise ValueError(
                "expected the endpoint followed by the bucket's name, such as https://s3.example.com/backups"
            )
        return url.geturl()


def has_external_etcd(hosts: Sequence[HostSettings]) -> bool:
    return any(host.role is HostRole.ETCD for host in hosts)


def runs_member(host: HostSettings, hosts: Sequence[HostSettings]) -> bool:
    """Return whether a host runs an etcd member."""
    return host.role is (HostRole.ETCD if has_external_etcd(hosts) else HostRole.CONTROL_PLANE)
