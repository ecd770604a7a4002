"""Format the result of an import as YAML with comments, or as JSON."""

import json
import re
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Final

import yaml

from kube_ha.cli.kubeadm_import.plan import FOLDER, Plan, config
from kube_ha.cli.kubeadm_import.text import printable
from kube_ha.node.configuration import FILES

WIDTH: Final = 120
HEADER: Final = "Add these settings to a self-managed stack's file. Then run `kube-ha preview` to check the policies."
HAS_ADVICE: Final = re.compile(r"(?i)\b(use|set|add|remove|leave|correct|check|choose|render|closest)\b")


class Dumper(yaml.SafeDumper):
    """Quotes all strings but plain names. Pulumi's YAML parser reads more forms as numbers than PyYAML, such as 1e3."""

    def ignore_aliases(self, data: Any) -> bool:
        return True

    def represent_text(self, text: str) -> yaml.ScalarNode:
        is_plain = re.fullmatch(r"[A-Za-z/][-\w./:]+", text, re.ASCII)
        return self.represent_scalar("tag:yaml.org,2002:str", text, style=None if is_plain else '"')


Dumper.add_representer(str, Dumper.represent_text)


def _report(plan: Plan) -> dict[str, Any]:
    files = dict.fromkeys(name for proposal in plan.proposals for name in proposal.files)
    return {
        "config": config(plan.proposals),
        "files": [{"from": printable(plan.sources[name]), "to": f"{FOLDER}/{name}"} for name in files],
        "carried": [
            {"field": printable(field), "setting": ".".join(proposal.setting), "remark": proposal.remark}
            for proposal in plan.proposals
            for field in proposal.fields
        ],
        "notCarried": [{"field": printable(field), "reason": _with_advice(text)} for field, text in plan.not_carried],
        "defaults": [printable(field) for field in plan.defaults],
    }


def _with_advice(reason: str) -> str:
    """Complete a reason. The checks of the tables only say what is wrong."""
    return printable(reason.rstrip(".") + ("." if HAS_ADVICE.search(reason) else ". Correct it, or leave it out."))


def as_json(plan: Plan) -> str:
    return json.dumps(_report(plan), indent=2)


def as_yaml(plan: Plan) -> str:
    report = _report(plan)
    settings = yaml.dump({"config": report["config"]}, Dumper=Dumper, sort_keys=False, width=2**30)
    comments = "\n".join(f"# {line}".rstrip() for line in _comments(report))
    return f"# {HEADER}\n{settings}\n{comments}"


def _comments(report: dict[str, Any]) -> Iterator[str]:
    yield (
        f"Fields: {len(report['carried'])} carried over, {len(report['notCarried'])} not carried over,"
        f" {len(report['defaults'])} empty or default."
    )
    if report["files"]:
        yield from ("", "Copy these files from an old control plane node into the Pulumi project:")
        yield from (f"  {file['from']} -> {file['to']}" for file in report["files"])
        yield f"If a file names another file, add that file to `files`, and change its path to {FILES}/NAME."
        yield "Do not commit a file that holds a key or a token."
    yield from _grouped("Carried over with a difference:", report["carried"], "remark")
    yield from _grouped("Not carried over:", report["notCarried"], "reason")
    if report["defaults"]:
        yield from ("", "Left out, because they are empty or have a default value of kubeadm or kube-ha:")
        by_document = defaultdict(list)
        for field in report["defaults"]:
            document, _, name = field.partition(".")
            by_document[document].append(name or "all fields")
        for document, names in by_document.items():
            yield from _wrapped(f"{document}: {', '.join(names)}", "  ")


def _grouped(title: str, entries: list[dict[str, str]], key: str) -> Iterator[str]:
    groups = defaultdict(list)
    for entry in entries:
        if entry[key]:
            groups[entry[key]].append(entry["field"])
    if groups:
        yield from ("", title)
    for text, fields in groups.items():
        yield from (f"  {field}" for field in fields)
        yield from _wrapped(text, "      ")


def _wrapped(text: str, indent: str) -> list[str]:
    return textwrap.wrap(
        text,
        WIDTH - 2,
        initial_indent=indent,
        subsequent_indent=" " * 6,
        break_long_words=False,
        break_on_hyphens=False,
    )
