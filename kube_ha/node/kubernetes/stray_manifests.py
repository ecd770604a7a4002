"""Find copies of the control plane's static pod manifests. The kubelet loads any file, and the copy can win."""

import re
from pathlib import Path
from typing import Final

from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.static_pods import API_SERVER, ELECTED, MANIFESTS

SUBJECT: Final = "stray-manifest"
SET_ASIDE: Final = "etc/kubernetes/manifests-set-aside"
COMPONENTS: Final = (API_SERVER, *ELECTED)
MAX_BYTES: Final = 1024**2


def find(root: Path, components: tuple[str, ...] = COMPONENTS) -> list[Path]:
    """Return the other files that define the pod of one of these components."""
    own = {f"{name}.yaml" for name in COMPONENTS}
    pattern = re.compile(rf"""\bname["']?\s*:\s*["']?({"|".join(components)})(?![-\w.])""")
    return [
        path
        for path in sorted((root / MANIFESTS).glob("[!.]*"))
        if path.name not in own and pattern.search(_metadata(path))
    ]


def _metadata(path: Path) -> str:
    """Return the text of a manifest from `metadata` up to `spec`. A container's name does not identify a pod."""
    try:
        with path.open("rb") as file:
            text = file.read(MAX_BYTES).replace(b"\0", b"").decode(errors="replace")
    except OSError:
        return ""
    return re.split(r"""\bspec["']?\s*:""", text.partition("metadata")[2])[0]


def check(context: Context) -> None:
    names = ", ".join(f"/{MANIFESTS}/{path.name}" for path in find(context.paths.root))
    context.set_warning(SUBJECT, names and f"the kubelet may run {names} instead of kube-ha's own manifest")


def set_aside(context: Context, components: tuple[str, ...] = COMPONENTS) -> None:
    """Move the copies away. The kubelet then stops their pods, so call this only when the pods must stop."""
    for path in find(context.paths.root, components):
        target = context.paths.root / SET_ASIDE / f"{path.stat().st_mtime_ns}-{path.name}"
        target.parent.mkdir(exist_ok=True)
        path.rename(target)
        context.log(SUBJECT, f"moved {path.name} to /{SET_ASIDE}, because it would override kube-ha's own manifest")
