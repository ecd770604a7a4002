"""Derive from a stack's settings how the application checks run on its cluster."""

import os
from typing import Final

from kube_ha.node.verify.results import Check
from kube_ha.node.verify.target import Target
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.self_managed import NetworkPlugin
from kube_ha.settings.stack import Settings

VARIABLE: Final = "KUBE_HA_VERIFY"
"""Environment variable. With the value `no`, the first `pulumi up` does not end with the checks."""
CHECKED: Final = "applicationChecks"
"""Key in the saved settings. kube-ha 0.4.0 wrote `passed` or `not run` there."""

IMAGES: Final = {
    Cloud.AWS: "public.ecr.aws/docker/library/python:3.13-alpine",
    Cloud.AZURE: "mcr.microsoft.com/azurelinux/base/python:3.12",
    Cloud.GCP: "mirror.gcr.io/library/python:3.13-alpine",
}
"""Images with Python in each cloud's own registry. The nodes of a managed cluster may have no Python."""
MANAGED_PATIENCE_SECONDS: Final = 120.0
"""A node must first pull the image."""


def is_wanted() -> bool:
    return os.environ.get(VARIABLE, "").strip().lower() not in ("no", "false", "0")


def target_for(settings: Settings) -> Target:
    skipped = [Check(name) for name in settings.skip_checks]
    if settings.control_plane is Management.MANAGED:
        return Target(
            image=IMAGES[settings.cloud],
            own_network=False,
            # Google's smallest disk has 10 GiB.
            volume_size="10Gi" if settings.cloud is Cloud.GCP else "1Gi",
            skipped=skipped,
            patience_seconds=MANAGED_PATIENCE_SECONDS,
        )
    own_network = settings.network_plugin is NetworkPlugin.REFERENCE
    return Target(
        own_network=own_network,
        enforces_policies=own_network and settings.network_policies,
        skipped=skipped,
        is_on_this_host=settings.cloud is Cloud.LOCAL,
    )
