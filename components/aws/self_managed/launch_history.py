"""Remember the launch template version that last worked, so that reverting a change also reverts the machines.

A template ignores changes of the defaults for its image and its instance type. Without this history, removing a bad
`machines.image` would keep that image. A revert would also create a new version, and replace every healthy machine.
"""

import hashlib
import json
from dataclasses import dataclass, field
from typing import Final, Self

import pulumi
from pulumi_aws import ec2

from kube_ha.components.deployed import Deployed, Outputs

ROLLOUT: Final = "kube-ha:aws:Rollout"
TEMPLATE: Final = "aws:ec2/launchTemplate:LaunchTemplate"
WORKING: Final = "working"
"""Output of the `Rollout` component. It has a `LaunchHistory.launch` for each group, from the last complete update."""
INHERITED: Final = "inherited"
"""Output of a group's component. It has the `PINNED` values from kube-ha 0.4.0 or earlier, which kept no history."""
PINNED: Final = ("imageId", "instanceType")
UNVERSIONED: Final = frozenset({"default_version", "latest_version", "tags", "tags_all"})


@dataclass(frozen=True)
class LaunchHistory:
    template: Outputs = field(default_factory=dict)
    """Outputs of the deployed template, whether or not its machines work."""
    inherited: Outputs = field(default_factory=dict)
    working: Outputs = field(default_factory=dict)

    @classmethod
    def read(cls, deployed: Deployed, cluster: str, component: str, name: str) -> Self:
        """Return the history of the group whose component has the type `component` and the name `name`."""
        template, outputs = deployed.outputs(TEMPLATE, name), deployed.outputs(component, name)
        # An interrupted creation can leave a template that has never worked, and a component without outputs.
        is_unfinished = not outputs and cluster in deployed.of_type(ROLLOUT)
        current = {} if is_unfinished else {key: template[key] for key in PINNED if template.get(key)}
        inherited = outputs.get(INHERITED, current)
        return cls(template, inherited, deployed.outputs(ROLLOUT, cluster).get(WORKING, {}).get(name, {}))

    def choose(self, key: str, value: pulumi.Input[str], *, is_chosen: bool) -> tuple[pulumi.Input[str], list[str]]:
        """Return the value of a `PINNED` property, and the list for `ignore_changes`.

        `is_chosen` is whether the settings specify `value`. Otherwise it is today's default.
        """
        if is_chosen:
            return value, []
        wanted = (self.working or self.inherited).get(key) or value
        return (value, [key]) if self.template.get(key) in (None, wanted) else (wanted, [])

    def launch(self, template: ec2.LaunchTemplate) -> pulumi.Output[dict[str, str]]:
        """Return the description of the version that the group must launch."""
        described: pulumi.Output[dict[str, str]] = pulumi.Output.all(template.id, template.latest_version).apply(
            lambda _: self._describe(template)
        )
        return described

    async def _describe(self, template: ec2.LaunchTemplate) -> dict[str, str]:
        names = ["id", *(name for name, member in vars(ec2.LaunchTemplate).items() if isinstance(member, property))]
        # In a preview, a property that the state lacks is unknown. It must not make the version unknown.
        properties = {name: await getattr(template, name).future() for name in names}
        versioned = {name: value for name, value in properties.items() if value and name not in UNVERSIONED}
        digest = hashlib.sha256(json.dumps(versioned, sort_keys=True, default=str).encode()).hexdigest()
        identity, latest, working = properties["id"], str(properties["latest_version"]), self.working
        # A refresh or a newer provider can change the digest of the same version.
        is_working = digest == working.get("digest") or (identity, latest) == (working.get("id"), working.get("latest"))
        return {
            "id": identity,
            "version": working["version"] if is_working else latest,
            "latest": latest,
            "digest": digest,
            "imageId": properties["image_id"],
            "instanceType": properties["instance_type"] or "",
        }
