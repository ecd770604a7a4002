"""The workers of a local stack: machine groups, and the secret that holds their bootstrap token."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path

import pulumi

from kube_ha.components.deployed import Deployed
from kube_ha.components.local.self_managed.addresses import Worker
from kube_ha.components.local.self_managed.machines import MEMORY_MB, MachineGroup, MachineGroupArgs, Slot
from kube_ha.control_plane import worker_groups
from kube_ha.control_plane.worker_user_data import render
from kube_ha.local.cloud.specs import MASTER, WORKER
from kube_ha.local.provider import resources as local
from kube_ha.node.boot import host
from kube_ha.node.workers.bootstrap_token import SECRET
from kube_ha.settings.stack import Settings
from kube_ha.settings.workers import WorkerGroup


@dataclass(frozen=True, kw_only=True)
class WorkersArgs:
    network: pulumi.Input[str]
    image: Path
    settings: Settings
    bucket: str = ""
    deployed: Deployed = field(default_factory=Deployed)
    endpoint: str
    """Address of the Kubernetes API, as host:port."""
    authorities: pulumi.Input[str]
    """Trusted Kubernetes CA certificates in PEM format, with the signing CA first."""
    machines: Mapping[str, Sequence[Worker]]
    control_plane: Sequence[MachineGroup]
    """Machine groups of the control plane. Pulumi must update these groups before the worker groups.

    Otherwise, the old control plane machines would still look up to date. Workers would then be replaced before the
    control plane.
    """
    uploads: Sequence[pulumi.Resource] = ()
    """Bucket objects that a worker needs to boot."""


class Workers(pulumi.ComponentResource):
    """Worker groups and their bootstrap token secret.

    The secret starts empty. Control plane nodes write the token and renew it before it expires.
    """

    groups: Sequence[MachineGroup]

    def __init__(self, name: str, args: WorkersArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:local:Workers", name, None, opts)
        self.args = args
        self.child = pulumi.ResourceOptions(parent=self)
        self.token = local.Secret(
            f"{name}-{SECRET}",
            local.SecretArgs(name=SECRET, network=args.network, value="", readers=[MASTER, WORKER], writers=[MASTER]),
            opts=self.child,
        )
        self.groups = [self.group(group) for group in args.settings.workers if args.machines[group.name]]
        self.register_outputs({})

    def group(self, group: WorkerGroup) -> MachineGroup:
        args = self.args

        def user_data(authorities: str) -> str:
            cloud_init = render(
                worker_groups.worker_config(
                    args.settings,
                    group,
                    endpoint=args.endpoint,
                    ca_certificate=authorities.encode(),
                    host=host.container(),
                    secret=SECRET,
                    bucket=args.bucket,
                )
            )
            # A worker reads its trusted CAs only when it joins, so each step of a CA rotation must replace it.
            return f"{cloud_init}# trusts {sha256(authorities.encode()).hexdigest()}\n"

        return MachineGroup(
            args.deployed.unique_name("local:index:MachineGroup", f"worker-{group.name}"),
            MachineGroupArgs(
                network=args.network,
                role=WORKER,
                image=args.image,
                user_data=pulumi.Output.from_input(args.authorities).apply(user_data),
                slots=[
                    Slot(machine=worker.name, zone=worker.zone, address=worker.address)
                    for worker in args.machines[group.name]
                ],
                more_memory_mb=args.settings.local_memory.worker_mb - MEMORY_MB[WORKER],
                needs=[self.token, *args.control_plane, *args.uploads],
            ),
            opts=self.child,
        )
