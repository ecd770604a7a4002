"""Command behavior that is specific to AWS."""

import time
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import partial

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.aws import (
    check,
    eks_patch,
    existing_network,
    forwarding,
    leftovers,
    machine_images,
    nodes,
    protections,
    restored_volumes,
    run_command,
    session,
    status,
    store,
)
from kube_ha.cli.clouds.cloud_commands import CloudCommands, require_program
from kube_ha.cli.status.machine_logs import Shell
from kube_ha.cli.status.model import Instance, ManagedPart
from kube_ha.cli.upgrades.machine_images import Image
from kube_ha.operations.access.tunnel import Forwarding
from kube_ha.operations.base.finding import Finding
from kube_ha.operations.base.object_store import Store
from kube_ha.operations.base.stack_state import Resource, outputs_of
from kube_ha.operations.clouds.aws import boot_files, plugin
from kube_ha.operations.clouds.aws.store import AwsStore
from kube_ha.platforms.registry import Management
from kube_ha.settings.stack import Settings


class AwsCommands(CloudCommands):
    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        return list(check.findings(stack, settings, provider))

    def store(self, engine: Engine) -> Store | None:
        bucket = outputs_of(engine.resources(), "aws:s3/bucket:Bucket", engine.cluster)
        return AwsStore(bucket["bucket"], session.for_stack(engine)) if bucket else None

    def open_bucket(self, name: str, provider: Mapping[str, str]) -> tuple[Store, list[str]]:
        return store.open_bucket(name, provider)

    def kept_buckets(self, resources: Sequence[Resource]) -> list[str]:
        buckets = (resource for resource in resources if resource["type"] == "aws:s3/bucket:Bucket")
        return [f"s3://{bucket['outputs']['bucket']}" for bucket in buckets if bucket.get("retainOnDelete")]

    def adopt_volumes(self, engine: Engine, disks: Sequence[str], *, carry_out: bool) -> list[str]:
        key = outputs_of(engine.resources(), protections.KEY, engine.cluster).get("arn", "")
        return list(restored_volumes.adopt(session.for_stack(engine), engine.cluster, key, disks, carry_out=carry_out))

    def instances(self, engine: Engine) -> list[Instance]:
        return list(status.instances(session.for_stack(engine), engine.resources()))

    def launch_failures(self, engine: Engine) -> list[str]:
        return list(status.launch_failures(session.for_stack(engine), engine.resources()))

    def machine_images(self, engine: Engine) -> list[Image]:
        return machine_images.in_use(session.for_stack(engine), engine.resources())

    def newest_image(self, engine: Engine, release: int, architecture: str) -> Image:
        return machine_images.newest(session.for_stack(engine), release, architecture)

    def patch_managed(self, engine: Engine, *, dry_run: bool) -> None:
        settings = configuration.load_settings(engine)
        eks_patch.patch(session.for_stack(engine), engine.cluster, settings, dry_run=dry_run)

    def delete_unused_files(self, engine: Engine) -> int:
        bucket = self.store(engine)
        return len(boot_files.delete_unused(bucket, engine.resources(), time.time())) if bucket else 0

    def console(self, engine: Engine, instance: Instance) -> str:
        return status.console(session.for_stack(engine), instance.id)

    def shell(self, engine: Engine, instance: Instance) -> AbstractContextManager[Shell]:
        return nullcontext(partial(run_command.run, session.for_stack(engine), instance.id))

    def managed_parts(self, engine: Engine) -> list[ManagedPart]:
        return list(status.managed_parts(session.for_stack(engine), engine.resources()))

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        return nodes.reserved_addresses(settings, configuration.provider_config(engine, settings.cloud))

    def forwarding(self, engine: Engine, host: str, port: int) -> Forwarding:
        return forwarding.for_stack(engine, host, port)

    def describe_nodes(self, engine: Engine) -> str:
        return forwarding.describe_target_health(engine)

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        aws = session.for_stack(engine)
        warnings = list(protections.check_keys(aws, engine.stack, resources))
        protections.disable(aws, resources)
        return [*protections.describe_retained(aws.region, resources), *warnings]

    def sweep(self, engine: Engine) -> list[str]:
        return list(leftovers.sweep(session.for_stack(engine), engine.stack, engine.resources()))

    def clean_network(self, engine: Engine, destroyed: Sequence[Resource]) -> list[str]:
        pods = configuration.load_settings(engine).network.pod_cidr
        return list(existing_network.delete_pod_routes(session.for_stack(engine), destroyed, pods))

    def pod_volumes(self, engine: Engine) -> list[str]:
        return list(leftovers.pod_volumes(session.for_stack(engine), engine.stack))

    def require_api_access(self, settings: Settings) -> None:
        if not settings.load_balancer.public:
            plugin.require()
        if settings.control_plane is Management.MANAGED:
            require_program("aws", "https://aws.amazon.com/cli/")

    def delete_workload_data(self, engine: Engine) -> None:
        leftovers.delete_workload_data(session.for_stack(engine), engine.stack)

    def find_leftovers(self, engine: Engine, created: Sequence[Resource]) -> list[str]:
        return list(leftovers.find_tagged(session.for_stack(engine), engine.stack))
