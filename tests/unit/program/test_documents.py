"""What the README and docs/ name is there: settings, targets of the Makefile, files."""

import re
from pathlib import Path

import pytest

from kube_ha.commands import COMMANDS
from kube_ha.settings.errors import fields, group_at
from kube_ha.settings.stack import Settings
from tests.support.program.stacks import ROOT

PAGES = {path.name: path.read_text() for path in (ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md")))}
SETTING = re.compile(r"kube-ha:([a-z][A-Za-z]*(?:\.[a-z][A-Za-z]*)*)")
TARGET = re.compile(r"(?:^ {4}|`)make (?:-s )?([a-z0-9-]+)", re.MULTILINE)
LINK = re.compile(r"\]\(([\w./-]*)(?:#([\w-]+))?\)")
HEADING = re.compile(r"^#+ (.+)$", re.MULTILINE)
PATH = re.compile(r"`([a-z_][\w.-]*(?:/[\w.-]+)+\.py)`")

TAGS = {"cluster", "uid", "role", "machine", "pods", "index"}
"""Tags of AWS resources, and the components' types, which begin as settings do."""


@pytest.mark.parametrize("page", PAGES)
def test_every_setting_that_a_page_names_is_one(page: str) -> None:
    for path in set(SETTING.findall(PAGES[page])) - TAGS:
        *above, name = path.split(".")
        assert name in fields(group_at(Settings, tuple(above))), f"kube-ha:{path}"


def test_every_setting_is_on_a_page() -> None:
    named = {path.split(".")[0] for text in PAGES.values() for path in SETTING.findall(text)}
    assert set(fields(Settings)) - named == set()


@pytest.mark.parametrize("page", PAGES)
def test_every_target_that_a_page_names_is_in_the_makefile(page: str) -> None:
    targets = {*COMMANDS, *re.findall(r"^([a-z0-9-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE)}
    assert set(TARGET.findall(PAGES[page])) - targets == set()


@pytest.mark.parametrize("page", PAGES)
def test_every_page_and_heading_that_a_page_leads_to_is_there(page: str) -> None:
    here = ROOT if page == "README.md" else ROOT / "docs"
    for name, anchor in LINK.findall(PAGES[page]):
        assert not name or Path(here, name).is_file(), name
        assert not anchor or anchor in anchors(PAGES[Path(name).name or page]), f"{name}#{anchor}"


def anchors(text: str) -> set[str]:
    """The headings of a page as GitHub names them in links."""
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in HEADING.findall(text)}


@pytest.mark.parametrize("page", PAGES)
def test_every_module_that_a_page_names_is_there(page: str) -> None:
    """By its path, or the end of it where the page has named the folder."""
    missing = [
        path
        for path in PATH.findall(PAGES[page])
        if not any(ROOT.glob(f"[!.]*/**/{path}")) and not (ROOT / path).exists()
    ]
    assert missing == []
