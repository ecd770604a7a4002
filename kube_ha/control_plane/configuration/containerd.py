"""Check each worker group's additional configuration of containerd, and render it as a drop-in file."""

import textwrap
import tomllib
from collections.abc import Mapping, Sequence
from typing import Any, Final

from kube_ha.control_plane.configuration.problems import Problems
from kube_ha.node.kubernetes.host_configuration import CONTAINERD_SETTINGS
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.workers import WorkerGroup

VERSION: Final = 3
RUNTIME: Final = ("plugins", "io.containerd.cri.v1.runtime")
IMAGES: Final = ("plugins", "io.containerd.cri.v1.images")
OLD_PLUGIN: Final = ("plugins", "io.containerd.grpc.v1.cri")
FIXED: Final = "kube-ha depends on this setting. Remove it"
REFUSED: Final[Mapping[tuple[str, ...], str]] = {
    **{(key,): FIXED for key in ("root", "state", "imports", "disabled_plugins")},
    ("grpc", "address"): FIXED,
    (*RUNTIME, "cni"): FIXED,
    (*RUNTIME, "containerd", "runtimes", "runc", "options", "SystemdCgroup"): FIXED,
    (*IMAGES, "pinned_images", "sandbox"): FIXED,
    (*IMAGES, "registry"): "use the setting `registries` instead",
    (*OLD_PLUGIN, "registry"): "use the setting `registries` instead",
    (*OLD_PLUGIN, "containerd"): f'containerd 2 ignores this table. Replace its plugin with "{RUNTIME[1]}"',
}
"""Maps the path of each key that a group must not set to the fix."""


def group_files(groups: Sequence[WorkerGroup], problems: Problems) -> dict[str, dict[str, str]]:
    """Return the files of each group that has a configuration, by the group's name."""
    files = {}
    for index, group in enumerate(groups):
        if group.containerd.strip():
            with problems.of(f"workers[{index}].containerd"):
                files[group.name] = {CONTAINERD_SETTINGS: drop_in(group.containerd)}
    return files


def drop_in(text: str) -> str:
    """Return the drop-in's content. Raise `ValueError` if a setting would have no effect, or break the node."""
    if UNKNOWN in text:
        return text
    text = textwrap.dedent(text.lstrip("\ufeff").replace("\r\n", "\n")).strip() + "\n"
    try:
        document = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ValueError(f"this is not valid TOML: {error}. Give the content of a containerd configuration") from None
    if document.get("version", VERSION) != VERSION:
        raise ValueError(f"expected `version = {VERSION}`. Convert the file with `containerd config migrate`")
    for path, fix in REFUSED.items():
        if find(document, path) is not None:
            raise ValueError(f"{'.'.join(path)}: {fix}")
    runtimes = find(document, (*RUNTIME, "containerd", "runtimes"))
    for name in runtimes.keys() - {"runc"} if isinstance(runtimes, Mapping) else ():
        if not find(runtimes, (name, "runtime_type")):
            raise ValueError(f'the runtime {name} has no type. Add one, such as runtime_type = "io.containerd.runc.v2"')
    # containerd reads a file without a version in the format of version 1.
    return text if "version" in document else f"version = {VERSION}\n{text}"


def find(document: Any, path: Sequence[str]) -> Any:
    for key in path:
        document = document.get(key) if isinstance(document, Mapping) else None
    return document
