"""Switches on the APIs of Google that a control plane needs in its project, and knows the accounts that they act by."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

import pulumi
import pulumi_random as random
from pulumi_gcp import organizations, projects

from kube_ha.components.gcp.apis import APIS
from kube_ha.control_plane.managed_delays import old_enough

AGENTS: Final = {
    "compute": "compute-system",
    "container": "container-engine-robot",
    "gkebackup": "gcp-sa-gkebackup",
    "monitoring": "gcp-sa-monitoring-notification",
}
"""API → domain of its service agent (Google's IAM documentation, "Service agents")."""

MADE_WITH_THE_API: Final = ("compute",)
"""The agents of the others are made when they are first asked for."""


SPREADS_IN_SECONDS: Final = 60
"""From an API's being switched on to its answering (the official provider's guide on google_project_service)."""


@dataclass(frozen=True, kw_only=True)
class ServicesArgs:
    """The project in which APIs are switched on."""

    project: str


class Services(pulumi.ComponentResource):
    """APIs that stay on when the stack goes: others may use them."""

    def __init__(self, name: str, args: ServicesArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:Services", name, None, opts)
        asking = pulumi.InvokeOptions(parent=self)
        switched_on = []
        self.number = organizations.get_project(project_id=args.project, opts=asking).number
        for api in APIS:
            service = projects.Service(
                f"{name}-{api}",
                project=args.project,
                service=f"{api}.googleapis.com",
                disable_on_destroy=False,
                opts=pulumi.ResourceOptions(parent=self),
            )
            switched_on.append(service)
            if api in AGENTS and api not in MADE_WITH_THE_API:
                projects.ServiceIdentity(
                    f"{name}-{api}",
                    project=args.project,
                    service=service.service,
                    opts=pulumi.ResourceOptions(parent=service),
                )
        since = random.RandomUuid7(name, opts=pulumi.ResourceOptions(parent=self, depends_on=switched_on))
        answering: pulumi.Output[str] = since.result.apply(answers)
        # A dependency on this component covers all its children, and so this one's late property.
        random.RandomId(
            f"{name}-answers",
            byte_length=1,
            keepers={"since": answering},
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.register_outputs({})

    def agent(self, api: str) -> str:
        """The member that an API acts as."""
        return f"serviceAccount:service-{self.number}@{AGENTS[api]}.iam.gserviceaccount.com"


async def answers(since: str) -> str:
    """The same UUIDv7, which begins with the time at which it was made, when the APIs answer."""
    made = datetime.fromtimestamp(int(since.replace("-", "")[:12], 16) / 1000, UTC)
    await old_enough(made, SPREADS_IN_SECONDS, "Google's APIs answer in this project")
    return since
