"""Mock Cloud Monitoring and Pub/Sub resources: alert policies, notification channels and topics."""

from typing import Final

from kube_ha.offline.plugins.gcp.accounts import member
from kube_ha.offline.plugins.gcp.discovery import Method
from kube_ha.offline.plugins.gcp.kind import kind
from kube_ha.offline.plugins.gcp.request import Form, To
from kube_ha.offline.plugins.published import Kind

TOPIC: Final = "projects/{project}/topics/{name}"
ITS_TOPIC: Final = "projects/{project}/topics/{topic}"


def numbered(collection: str, fixed: str) -> Kind:
    """Return a resource type whose numeric ID Cloud Monitoring assigns."""
    method = Method("monitoring.v3", f"projects.{collection}.create")
    return kind(
        Form(method=method, parameters={"name": "projects/{project}"}),
        f"projects/{{project}}/{collection}/{{number}}",
        outputs=lambda identity, inputs: {"name": identity},
        fixed=fixed,
        named=None,
    )


KINDS: Final = {
    "gcp:monitoring/alertPolicy:AlertPolicy": numbered("alertPolicies", "project"),
    "gcp:monitoring/notificationChannel:NotificationChannel": numbered("notificationChannels", "project type"),
    "gcp:pubsub/topic:Topic": kind(
        # The topic name appears in both the URL and the body.
        Form(
            method=Method("pubsub.v1", "projects.topics.create"),
            parameters={"name": TOPIC},
            mapping={"name": To("name")},
        ),
        TOPIC,
        fixed="name project",
        labelled=True,
    ),
    "gcp:pubsub/topicIAMMember:TopicIAMMember": member(
        Method("pubsub.v1", "projects.topics.setIamPolicy"), ITS_TOPIC, "project topic", needs=ITS_TOPIC
    ),
}
