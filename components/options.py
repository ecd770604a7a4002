"""Find the resource options that Pulumi accepts for a component, but does not apply to its children."""

from collections.abc import Iterator
from typing import Final

import pulumi

NO_ADOPTION: Final = "A component cannot adopt an existing cluster. Remove the option to create a new cluster"
USE_TRANSFORM: Final = "Set the option on a child with a transform (docs/components.md#override-a-resource)"
IGNORED: Final = {
    **dict.fromkeys(("import_", "id"), NO_ADOPTION),
    **dict.fromkeys(("additional_secret_outputs", "custom_timeouts", "delete_before_replace"), USE_TRANSFORM),
    **dict.fromkeys(("hide_diffs", "ignore_changes", "replace_on_changes", "replace_with"), USE_TRANSFORM),
    "replacement_trigger": USE_TRANSFORM,
}


def problems(opts: pulumi.ResourceOptions) -> Iterator[str]:
    for name, advice in IGNORED.items():
        value = getattr(opts, name, None)
        if any(vars(value).values()) if isinstance(value, pulumi.CustomTimeouts) else value:
            yield f"the resource option {name} has no effect on the cluster's resources. {advice}."
