"""`make outdated`: which pinned versions have newer ones, as their registries say, and how to take them.

Tools are asked for by their Go modules, the program's libraries at the Python package index, and what machines of a
cloud get from Debian by apt. A newest fix is of the minor version that is pinned.
"""

import json
import re
import sys
import tempfile
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.toolchain import debian_lock
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.progress import complain, print_table, step
from kube_ha.toolchain.tool import GoModules, Tool
from kube_ha.toolchain.versions import TOOLS
from kube_ha.toolchain.way_error import WayError, run

REPOSITORY: Final = Path(__file__).parents[2]
RELEASED: Final = re.compile(r"v?(\d+)\.(\d+)\.(\d+)")
ARCHITECTURE: Final = "amd64"
"""Both locks of Debian's packages are made at once."""

HOW: Final = """\
To take one: of a tool, its version in kube_ha/toolchain/versions.py (of Kubernetes and etcd: kube_ha/releases.py), its
module under kube_ha/offline/tools/go and its checksums in kube_ha/toolchain/checksums.py (the tests name what is
missing); of a library, the command at the head of requirements.lock; of Debian,
`.venv/bin/python -m kube_ha.toolchain.debian_lock`. `make up` then rolls it through the machines, one at a time."""


@dataclass(frozen=True)
class Newer:
    """Something pinned that has a newer version."""

    name: str
    pinned: str
    fix: str
    """The newest of the same minor version; empty where that is pinned, or where versions have no such part."""
    newest: str


def newer(name: str, pinned: str, released: Iterable[str]) -> Newer | None:
    """The versions after a pinned one; None if it is the newest. Previews of a release are none."""
    numbers = sorted(numbered(found) for one in released if (found := RELEASED.fullmatch(one)))
    own = RELEASED.fullmatch(pinned)
    if own is None or not numbers or numbers[-1] <= numbered(own):
        return None
    same = [number for number in numbers if number[:2] == numbered(own)[:2] and number > numbered(own)]
    return Newer(name, pinned, dotted(same[-1]) if same else "", dotted(numbers[-1]))


def numbered(found: re.Match[str]) -> tuple[int, ...]:
    return tuple(map(int, found.groups()))


def dotted(number: Sequence[int]) -> str:
    return ".".join(map(str, number))


def module(tool: Tool) -> str | None:
    """The Go module whose versions are a tool's; None where it is built from none."""
    if tool.name == "go":
        return "go"
    built = next((way for way in tool.ways if isinstance(way, GoModules)), None)
    if built is None:
        return None
    package = next(iter(built.packages.values()))
    if tool.name == "coredns":  # Its main package is ours.
        package = "github.com/coredns/coredns"
    required: list[str] = re.findall(
        r"^(?:require |\t)(\S+) v",
        (REPOSITORY / "kube_ha/offline/tools/go" / built.module / "go.mod").read_text(),
        re.MULTILINE,
    )
    return max((one for one in required if f"{package}/".startswith(f"{one}/")), key=len)


def tools(go: Path) -> Iterator[Newer | None]:
    """Raises `WayError` where the module proxy does not answer."""
    modules = {tool.name: found for tool in TOOLS if (found := module(tool))}
    with tempfile.TemporaryDirectory() as nowhere:
        asked = [f"{one}@latest" for one in sorted(set(modules.values()))]
        told = run([go, "list", "-m", "-versions", "-json", *asked], cwd=Path(nowhere))
    released = {one["Path"]: one.get("Versions", []) for one in documents(told)}
    for tool in TOOLS:
        if tool.name in modules:
            yield newer(tool.name, tool.version, released[modules[tool.name]])


def documents(text: str) -> Iterator[dict[str, Any]]:
    """JSON objects that follow each other."""
    decoder, at = json.JSONDecoder(), 0
    while at < len(text.rstrip()):
        found, at = decoder.raw_decode(text, at)
        yield found
        at += len(text[at:]) - len(text[at:].lstrip())


def libraries() -> Iterator[Newer]:
    """Those that pyproject.toml names; what they need comes along with them."""
    project = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())
    named = [
        *project["project"]["dependencies"],
        *(one for group in project["dependency-groups"].values() for one in group),
    ]
    direct = {re.split(r"[^\w.-]", one)[0].lower() for one in named}
    told = run([sys.executable, "-m", "uv", "pip", "list", "--outdated", "--format=json", "--python", sys.executable])
    for one in json.loads(told[told.index("[") :]):
        if one["name"].lower() in direct:
            yield Newer(one["name"], one["version"], "", one["latest_version"])


def packages() -> Iterator[Newer]:
    """Of Debian, which publishes nothing but fixes within a release."""
    pinned = {
        one.fields["Package"]: one.fields["Version"]
        for one in debian_lock.packages((debian_lock.FOLDER / ARCHITECTURE).read_text())
    }
    for one in debian_lock.resolved(ARCHITECTURE):
        name, version = one.fields["Package"], one.fields["Version"]
        if pinned.get(name) != version:
            yield Newer(f"{name} (Debian)", pinned.get(name, "none"), version, version)


def main() -> int:
    """Ask and print; the exit status is 1 where one of the registries could not be asked."""
    found: list[Newer] = []
    status = 0
    asked = {
        "tools": lambda: tools(Installer().go()),
        "libraries of the program": libraries,
        "Debian's packages": packages,
    }
    for what, ask in asked.items():
        try:
            with step(what):
                found += filter(None, ask())
        except WayError as error:
            complain(f"{what}: {error}")
            status = 1
    if found:
        print_table(("", "pinned", "newest fix", "newest"), map(astuple, found), log_width=None)
    print(f"\n{HOW}" if found else "nothing is outdated")
    return status


if __name__ == "__main__":
    sys.exit(main())
