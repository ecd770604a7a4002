"""Rules for the disks of etcd members."""

from collections.abc import Iterator
from typing import Final

from kube_ha.node.base.defaults import ETCD_QUOTA_BYTES
from kube_ha.policy.resources import Resource
from kube_ha.policy.rule import Config, Severity, resource_rule
from kube_ha.policy.scope import names_etcd

EBS: Final = "aws:ebs/volume:Volume"
GCP_DISK: Final = "gcp:compute/disk:Disk"
AZURE_DISK: Final = "azure-native:compute:Disk"
LOCAL_VOLUME: Final = "local:index:Volume"
VOLUMES: Final = (EBS, GCP_DISK, AZURE_DISK, LOCAL_VOLUME)

TYPE_PATH: Final = {EBS: "type", GCP_DISK: "type", AZURE_DISK: "sku.name"}
IOPS_PATH: Final = {EBS: "iops", GCP_DISK: "provisionedIops", AZURE_DISK: "diskIOPSReadWrite"}
FAST_DISK_TYPES: Final = {
    EBS: ("gp3", "io1", "io2"),
    GCP_DISK: ("hyperdisk-balanced", "hyperdisk-extreme", "pd-ssd"),
    AZURE_DISK: ("Premium_LRS", "Premium_ZRS", "PremiumV2_LRS", "UltraSSD_LRS"),
}
"""Maps each cloud's disk resource type to the SSD types that are fast enough for etcd. Their latency does not depend on
burst credits.
"""

SIZE_PATH: Final = {EBS: "size", GCP_DISK: "size", AZURE_DISK: "diskSizeGB", LOCAL_VOLUME: "sizeMb"}
QUOTA_GIB: Final = ETCD_QUOTA_BYTES / 1024**3


def token(volume: Resource) -> str:
    """Return the volume's Pulumi type token, such as `aws:ebs/volume:Volume`. An Azure API version is left out."""
    return next(kind for kind in VOLUMES if volume.is_a(kind))


def holds_etcd_data(volume: Resource) -> bool:
    return volume.in_control_plane or names_etcd(volume)


@resource_rule(
    types=(EBS, GCP_DISK, AZURE_DISK),
    severity=Severity.HIGH,
    satisfy="Use the disk type gp3 with 3000 IOPS on AWS, PremiumV2_LRS on Azure, or hyperdisk-balanced on GCP.",
    schema={
        "iops": {
            "type": "integer",
            "minimum": 1,
            "default": 3000,
            "description": "Minimum IOPS, for disks that specify IOPS. gp3 has at least 3000.",
        }
    },
)
def member_volumes_are_fast(volume: Resource, config: Config) -> Iterator[str]:
    """Use fast disks for etcd. etcd syncs every write to disk, so a slow disk delays writes and causes leader
    elections.
    """
    if not holds_etcd_data(volume):
        return
    kind = token(volume)
    disk = volume.properties.text(TYPE_PATH[kind]).rsplit("/", 1)[-1]
    iops = volume.properties.number(IOPS_PATH[kind])
    if disk not in FAST_DISK_TYPES[kind]:
        yield (
            f"the etcd disk's {TYPE_PATH[kind]} is {disk or 'not set'}; set it to one of these fast disk types:"
            f" {', '.join(FAST_DISK_TYPES[kind])}."
        )
    elif iops is not None and iops < config["iops"]:
        yield f"the etcd disk's {IOPS_PATH[kind]} is {iops:g}, which is too slow; set it to {config['iops']} or more."


@resource_rule(
    types=VOLUMES,
    severity=Severity.HIGH,
    satisfy="Make the volume larger than etcd's storage quota, to leave room for defragmentation. For example, use"
    " 10 GiB for a quota of 8 GiB.",
)
def member_volumes_hold_the_quota(volume: Resource, config: Config) -> Iterator[str]:
    """Make each etcd volume larger than etcd's storage quota. Smaller volumes all fill up at the same time, and etcd
    then rejects writes.
    """
    kind = token(volume)
    size = volume.properties.number(SIZE_PATH[kind]) if holds_etcd_data(volume) else None
    gib = size / 1024 if size is not None and kind == LOCAL_VOLUME else size
    if gib is not None and gib <= QUOTA_GIB:
        yield (
            f"the volume has {gib:g} GiB, but etcd's storage quota is {QUOTA_GIB:g} GiB; make the volume larger"
            " than the quota."
        )


@resource_rule(
    types=VOLUMES,
    severity=Severity.CRITICAL,
    satisfy="ResourceOptions(protect=True).",
)
def member_volumes_are_protected(volume: Resource, config: Config) -> Iterator[str]:
    """Protect etcd volumes from deletion. They hold the identity and data of the etcd members, so losing them can
    destroy the cluster.
    """
    if holds_etcd_data(volume) and not volume.protect:
        yield "the volume is not protected against deletion; set ResourceOptions(protect=True)."
