"""Describe the background load of a drill: API objects that are created and deleted repeatedly at a fixed rate.

The format follows kube-burner. A load file drives the built-in generator (`kube_ha.drills.generator`), and can also be
exported for kube-burner.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any

import yaml
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from kube_ha.drills.errors import DrillError, format_error
from kube_ha.settings.text_files import UnreadableError, read_yaml


class ObjectTemplate(BaseModel):
    """A template for the Kubernetes objects that the background load creates.

    Use the placeholders `${iteration}` and `${replica}` to make object names unique.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    collection: str
    """API path of the collection, such as /api/v1/namespaces/kube-ha-load/configmaps."""
    template: dict[str, Any]
    replicas: int = Field(default=1, ge=1)

    def fill(self, iteration: object, replica: object) -> dict[str, Any]:
        # Replace only these two placeholders, because a template may contain a script that uses `$`.
        text = json.dumps(self.template).replace("${iteration}", str(iteration)).replace("${replica}", str(replica))
        filled: dict[str, Any] = json.loads(text)
        return filled


class Declaration(BaseModel):
    """The background load of a drill: the Kubernetes objects to create and the request rate."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(pattern=r"^[a-z0-9-]+$")
    namespace: str
    iterations: int = Field(ge=1)
    """Number of iterations of the load. Each iteration creates objects from every template in `objects`.

    The objects of all iterations exist in the cluster at the same time.
    """
    qps: int = Field(gt=0)
    """Requests per second."""
    burst: int = Field(ge=1)
    """Maximum number of requests to send at once to catch up after a delay."""
    objects: tuple[ObjectTemplate, ...] = Field(min_length=1)


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: dict[str, Any] | None


def load(path: Path) -> Declaration:
    try:
        return Declaration.model_validate(read_yaml(path))
    except UnreadableError as error:
        raise DrillError(str(error)) from error
    except (OSError, ValidationError) as error:
        raise DrillError(f"{path}: {format_error(error)}") from error


def scale(declaration: Declaration, factor: int) -> Declaration:
    if factor < 1:
        raise DrillError(f"--times must be 1 or more, but is {factor}.")
    return declaration.model_copy(update={"qps": declaration.qps * factor, "burst": declaration.burst * factor})


def requests(declaration: Declaration) -> Iterator[Request]:
    """Yield API requests forever: first create all objects of the load, then delete and recreate them, oldest first."""
    for turn in count():
        iteration = turn % declaration.iterations
        for kind in declaration.objects:
            for replica in range(kind.replicas):
                body = kind.fill(iteration, replica)
                if turn >= declaration.iterations:
                    yield Request("DELETE", f"{kind.collection}/{body['metadata']['name']}", None)
                yield Request("POST", kind.collection, body)


def kube_burner(declaration: Declaration, seconds: float) -> dict[str, str]:
    """Export the load for kube-burner, as a mapping from file name to content.

    The kube-burner job deletes and recreates objects for `seconds`.
    """
    templates = {
        f"{declaration.name}-{number}.yml": yaml.safe_dump(kind.fill("{{.Iteration}}", "{{.Replica}}"))
        for number, kind in enumerate(declaration.objects)
    }
    job = {
        "name": declaration.name,
        "namespace": declaration.namespace,
        "namespacedIterations": False,
        "jobIterations": declaration.iterations,
        "qps": declaration.qps,
        "burst": declaration.burst,
        "waitWhenFinished": False,
        "churnConfig": {
            "mode": "objects",
            "duration": f"{seconds:g}s",
            "percent": max(1, round(100 / declaration.iterations)),
            "delay": "0s",
        },
        "objects": [
            {"objectTemplate": name, "replicas": kind.replicas}
            for name, kind in zip(templates, declaration.objects, strict=True)
        ],
    }
    return {f"{declaration.name}.yml": yaml.safe_dump({"jobs": [job]}, sort_keys=False)} | templates
