"""Build resource types for the mock Google Cloud provider from an API request, an ID template and outputs."""

import json
from collections.abc import Callable, Mapping
from hashlib import sha256
from typing import Any

from kube_ha.offline.plugins.mock_provider import Properties
from tests.emulation.providers.gcp.request import RequestMapping
from tests.emulation.providers.published import Config, Kind

Outputs = Callable[[str, Properties], Properties]
"""Function that returns the provider's additional outputs for a resource ID and inputs."""


def kind(
    form: RequestMapping,
    identity: str,
    *,
    outputs: Outputs = lambda identity, inputs: {},
    fixed: str = "",
    named: str | None = "name",
    labelled: bool = False,
    needs: str = "",
    saved_if_rejected: bool = False,
    guarded: Callable[[Properties], str] = lambda state: "",
) -> Kind:
    """Build a resource type.

    Args:
        form: Mapping from the properties to an API request.
        identity: Template for the resource ID. `{number}` stands for a number that Google assigns.
        fixed: Space-separated names of the immutable properties.
        labelled: Whether the provider's default labels apply.
        needs: Template for the ID of the parent resource.
    """

    def identify(inputs: Properties, config: Config) -> str:
        return identity.format_map(template_values(inputs, config))

    def state(resource_id: str, inputs: Properties, config: Config) -> Properties:
        labels = {**json.loads(config.get("defaultLabels", "{}")), **inputs.get("labels", {})}
        extra = {"effectiveLabels": labels, "pulumiLabels": labels} if labelled else {}
        project = {name: config[name] for name in ("project",) if name in config}
        return {**project, **inputs, **extra, **outputs(resource_id, inputs)}

    return Kind(
        checked_against=str(form),
        check=lambda inputs: form.problems(inputs, {"project": "checked-elsewhere"}),
        identify=identify,
        outputs=state,
        named=named,
        fixed=frozenset(fixed.split()),
        needs=lambda inputs, config: [needs.format_map(template_values(inputs, config))] if needs else [],
        guarded=guarded,
        saved_if_rejected=saved_if_rejected,
    )


def template_values(inputs: Properties, config: Config) -> Mapping[str, str]:
    values = {**config, **{name: str(value) for name, value in inputs.items()}}
    return {**values, "number": stable_number(json.dumps(inputs, sort_keys=True))}


def stable_number(text: str) -> str:
    return str(int(sha256(text.encode()).hexdigest()[:15], 16))


def self_link(service: str) -> Callable[[str, Properties], dict[str, Any]]:
    return lambda identity, inputs: {"selfLink": f"https://www.googleapis.com/{service}/{identity}"}
