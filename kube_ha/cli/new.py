"""`kube-ha new STACK`: a folder for Pulumi with that stack, where there is none yet."""

import json
import sys
from collections.abc import Sequence
from importlib.metadata import distribution
from pathlib import Path
from typing import Any, Final

import yaml

from kube_ha.places import FILE, PACKAGE, installed, shipped
from kube_ha.toolchain.progress import complain, console, say

PROGRAM: Final = '''\
"""The program of every stack; what a stack is follows from its file in stacks/."""

from kube_ha.program import run

run()
'''
IGNORED: Final = ".state/\n.venv/\n__pycache__/\n"
SALT: Final = "encryptionsalt:"
"""Of another state."""


def main(arguments: Sequence[str], folder: Path) -> int:
    """Write what is missing; the exit status."""
    stacks, pack = shipped("stacks"), PACKAGE / "policy"
    known = sorted(path.name.split(".")[1] for path in stacks.glob("Pulumi.*.yaml"))
    if len(arguments) != 1 or arguments[0] not in known:
        complain(f"kube-ha new {' '.join(arguments)}: accepted: one of {', '.join(known)}")
        return 2
    (stack,) = arguments
    file = f"Pulumi.{stack}.yaml"
    said = [line for line in (stacks / file).read_text().splitlines() if not line.startswith(SALT)]
    python = environment(folder)
    contents = {
        FILE: yaml.safe_dump(project(python), sort_keys=False),
        "__main__.py": PROGRAM,
        "requirements.txt": f"{requirement(stack)}\n",
        ".gitignore": IGNORED,
        f"stacks/{file}": "\n".join([*said, ""]),
        "policy/__main__.py": (pack / "__main__.py").read_text(),
        "policy/PulumiPolicy.yaml": (pack / "PulumiPolicy.yaml").read_text().replace("../.venv", str(".." / python)),
    }
    for name, content in contents.items():
        if not (folder / name).exists():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(content)
            console.print(f"made {name}")
    say(f"Next: read stacks/{file}, then kube-ha check {stack} and kube-ha up {stack}")
    return 0


def environment(folder: Path) -> Path:
    """That of the Python that runs now, as files in the folder name it."""
    found = Path(sys.prefix)
    return found.relative_to(folder) if found.is_relative_to(folder) else found


def project(python: Path) -> dict[str, Any]:
    """Pulumi.yaml."""
    return {
        "name": "kube-ha",
        "description": "Kubernetes control planes that stay available",
        "runtime": {"name": "python", "options": {"toolchain": "pip", "virtualenv": str(python)}},
        "stackConfigDir": "stacks",
    }


def requirement(stack: str) -> str:
    """This very package, as pip asks for it: where it was installed from, else its version."""
    found = distribution("kube-ha")
    extra = yaml.safe_load((shipped("stacks") / f"Pulumi.{stack}.yaml").read_text())["config"]["kube-ha:cloud"]
    name = "kube-ha" if extra == "local" else f"kube-ha[{extra}]"
    origin = json.loads(found.read_text("direct_url.json") or "{}")
    if not origin:
        return f"{name}=={found.version}"
    version = origin.get("vcs_info")
    return f"{name} @ " + (f"{version['vcs']}+{origin['url']}@{version['commit_id']}" if version else origin["url"])


if __name__ == "__main__":
    if not installed():
        sys.exit("kube-ha new: this is a clone, which has all stacks: make help")
    sys.exit(main(sys.argv[1:], Path.cwd()))
