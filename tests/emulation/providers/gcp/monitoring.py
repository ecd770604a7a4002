"""Mock Cloud Monitoring and Pub/Sub resources: alert policies, notification channels and topics."""

from typing import Final

from tests.emulation.providers.gcp.accounts import iam_member_kind
from tests.emulation.providers.gcp.discovery import Method
from tests.emulation.providers.gcp.kind import kind
from tests.emulation.providers.gcp.request import RequestMapping, To
from tests.emulation.providers.published import Kind

TOPIC: Final = "projects/{project}/topics/{name}"
PARENT_TOPIC: Final = "projects/{project}/topics/{topic}"


def numbered_kind(collection: str, fixed: str) -> Kind:
    """Return a resource type whose numeric ID Cloud Monitoring assigns."""
    method = Method("monitoring.v3", f"projects.{collection}.create")
    return kind(
        RequestMapping(method=method, parameters={"name": "projects/{project}"}),
        f"projects/{{project}}/{collection}/{{number}}",
        outputs=lambda identity, inputs: {"name": identity},
        fixed=fixed,
        named=None,
    )


KINDS: Final = {
    "gcp:monitoring/alertPolicy:AlertPolicy": numbered_kind("alertPolicies", "project"),
    "gcp:monitoring/notificationChannel:NotificationChannel": numbered_kind("notificationChannels", "project type"),
    "gcp:pubsub/topic:Topic": kind(
        # The topic name appears in both the URL and the body.
        RequestMapping(
            method=Method("pubsub.v1", "projects.topics.create"),
            parameters={"name": TOPIC},
            mapping={"name": To("name")},
        ),
        TOPIC,
        fixed="name project",
        labelled=True,
    ),
    "gcp:pubsub/topicIAMMember:TopicIAMMember": iam_member_kind(
        Method("pubsub.v1", "projects.topics.setIamPolicy"), PARENT_TOPIC, "project topic", needs=PARENT_TOPIC
    ),
}
