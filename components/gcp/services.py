"""Enable the Google Cloud APIs that a control plane needs, and look up their service agents."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

import pulumi
import pulumi_random as random
from pulumi_gcp import organizations, projects

from kube_ha.components.gcp.apis import APIS
from kube_ha.control_plane.managed_delays import wait_for_propagation

AGENTS: Final = {
    "compute": "compute-system",
    "container": "container-engine-robot",
    "gkebackup": "gcp-sa-gkebackup",
    "monitoring": "gcp-sa-monitoring-notification",
}
"""Maps each API to the name that identifies its service agent (a Google-managed service account).

The agent's email address is service-<project number>@<name>.iam.gserviceaccount.com. Source: "Service agents" in
Google's IAM documentation.
"""

AGENT_CREATED_WITH_API: Final = ("compute",)
"""Google Cloud APIs that get their service agent (a Google-managed service account) automatically.

For every other API, kube-ha must request the service agent.
"""


PROPAGATION_SECONDS: Final = 60
"""Time to wait after enabling a Google Cloud API, because the API is not usable immediately.

Source: the Google provider's guide on google_project_service.
"""


@dataclass(frozen=True, kw_only=True)
class ServicesArgs:
    project: str


class Services(pulumi.ComponentResource):
    """Enables the required Google Cloud APIs in a project.

    The APIs stay enabled when the stack is destroyed, because other resources may use them.
    """

    def __init__(self, name: str, args: ServicesArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:Services", name, None, opts)
        invoke_options = pulumi.InvokeOptions(parent=self)
        enabled = []
        self.number = organizations.get_project(project_id=args.project, opts=invoke_options).number
        for api in APIS:
            service = projects.Service(
                f"{name}-{api}",
                project=args.project,
                service=f"{api}.googleapis.com",
                disable_on_destroy=False,
                opts=pulumi.ResourceOptions(parent=self),
            )
            enabled.append(service)
            if api in AGENTS and api not in AGENT_CREATED_WITH_API:
                projects.ServiceIdentity(
                    f"{name}-{api}",
                    project=args.project,
                    service=service.service,
                    opts=pulumi.ResourceOptions(parent=service),
                )
        since = random.RandomUuid7(name, opts=pulumi.ResourceOptions(parent=self, depends_on=enabled))
        propagated: pulumi.Output[str] = since.result.apply(wait_for_apis)
        # This child resolves only after the delay, so resources that depend on the component wait for the APIs.
        random.RandomId(
            f"{name}-answers",
            byte_length=1,
            keepers={"since": propagated},
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.register_outputs({})

    def agent(self, api: str) -> str:
        return f"serviceAccount:service-{self.number}@{AGENTS[api]}.iam.gserviceaccount.com"


async def wait_for_apis(since: str) -> str:
    """Wait until the newly enabled Google Cloud APIs are usable, then return `since` unchanged.

    `since` is a UUIDv7 whose timestamp is the time when the APIs were enabled.
    """
    enabled_at = datetime.fromtimestamp(int(since.replace("-", "")[:12], 16) / 1000, UTC)
    await wait_for_propagation(enabled_at, PROPAGATION_SECONDS, "the Google Cloud APIs are available in this project")
    return since
