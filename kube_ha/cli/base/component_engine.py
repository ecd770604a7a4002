"""Runs the Pulumi CLI for one control plane component in a user's own program."""

import json
import os
import re
import shutil
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.base import component_state
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.base.stack_state import CONTROL_PLANES, Resource
from kube_ha.places import FILE
from kube_ha.settings.keys import NAMESPACE
from kube_ha.settings.text.config_text import config_text

STACK_FILES: Final = re.compile(rb"kube-ha:(cloud|scenario)|name:\W*kube-ha\b")


def is_own_program(project: Path) -> bool:
    """Return whether a Pulumi project is the user's own program, which creates kube-ha components in code.

    Return False if the project's stack files hold kube-ha settings, as in a clone of the kube-ha repository.
    """
    if not (project / FILE).is_file():
        return False
    # A stack file's keys start with `kube-ha:`, unless the project itself is named kube-ha.
    stacks = list(project.glob("stacks/Pulumi.*.yaml"))
    # Removing zero bytes lets the pattern also match ASCII text in UTF-16 files.
    texts = (file.read_bytes().replace(b"\0", b"") for file in (project / FILE, *stacks))
    return not stacks or not any(map(STACK_FILES.search, texts))


class ComponentEngine(Engine):
    """Runs the Pulumi CLI on the user's own program, and exposes only one control plane's resources and outputs.

    It uses the user's own Pulumi login and passphrase.
    """

    def __init__(self, stack: str, repository: Path, cluster: str = "") -> None:
        self.stack, self.repository, self.env = stack, repository, dict(os.environ)
        self._deployment = None
        self._requested_cluster = cluster

    @cached_property
    def cluster(self) -> str:
        return self._selector.rpartition("/")[2]

    @cached_property
    def _selector(self) -> str:
        return component_state.choose_cluster(super().resources(), self.stack, self._requested_cluster)

    @cached_property
    def pulumi(self) -> str:
        return shutil.which("pulumi") or super().pulumi

    def resources(self) -> list[Resource]:
        return component_state.resources_of(super().resources(), self._selector)

    def outputs(self) -> dict[str, Any]:
        resources = component_state.resources_of(self.decrypted_resources(), self._selector)
        return dict(next(resource.get("outputs") or {} for resource in resources if resource["type"] in CONTROL_PLANES))

    def config(self, namespace: str) -> dict[str, str]:
        """Return the values of a Pulumi configuration namespace, rebuilt from the stack's state.

        The namespace `kube-ha` gives the component's settings. A namespace such as `aws` gives that provider's
        settings.
        """
        if namespace == NAMESPACE:
            return component_state.settings_of(super().resources(), self._selector)
        provider = component_state.provider_of(super().resources(), self._selector, namespace)
        if component_state.is_encrypted(provider):
            provider = component_state.provider_of(self.decrypted_resources(), self._selector, namespace)
        return {key: config_text(value) for key, value in provider.items()}

    def decrypted_resources(self) -> list[Resource]:
        exported = json.loads(self.read("stack", "export", "--show-secrets", "--stack", self.stack))
        return list(component_state.reveal_secrets(exported["deployment"]["resources"]))
