"""Looks up the AMIs of a stack's launch templates, and Debian's newest AMI."""

from collections.abc import Collection, Sequence
from datetime import datetime
from typing import Final

from kube_ha.cli.upgrades.machine_images import Image
from kube_ha.components.aws import images
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.aws.session import Aws, explain_errors

TEMPLATE: Final = "aws:ec2/launchTemplate:LaunchTemplate"


def in_use(aws: Aws, resources: Sequence[Resource]) -> list[Image]:
    templates = (resource.get("outputs") or {} for resource in resources if resource["type"] == TEMPLATE)
    return describe(aws, {template["imageId"] for template in templates if "imageId" in template})


def newest(aws: Aws, release: int, architecture: str) -> Image:
    with explain_errors(aws.profile):
        image_id = aws.client("ssm").get_parameter(Name=images.parameter(release, architecture))["Parameter"]["Value"]
    return describe(aws, [image_id])[0]


def describe(aws: Aws, ids: Collection[str]) -> list[Image]:
    if not ids:
        return []
    # A filter tolerates a deregistered image, but a request by ID fails.
    request = {"Filters": [{"Name": "image-id", "Values": sorted(ids)}], "IncludeDeprecated": True}
    with explain_errors(aws.profile):
        entries = aws.client("ec2").describe_images(**request)["Images"]
    found = {}
    for entry in entries:
        name = images.NAME.fullmatch(entry.get("Name", "")) if entry["OwnerId"] == images.OWNER else None
        found[entry["ImageId"]] = Image(
            id=entry["ImageId"],
            created=datetime.fromisoformat(entry["CreationDate"]).timestamp(),
            release=int(name["release"]) if name else None,
            architecture="arm64" if entry["Architecture"] == "arm64" else "amd64",
        )
    return [found.get(image_id, Image(image_id)) for image_id in sorted(ids)]
