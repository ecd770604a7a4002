"""A stack's file, read as the engine reads it."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli import configuration
from kube_ha.cli.engine import EngineError

FILE = """\
config:
  cloud: aws
  kube-ha:scenario: critical
  kube-ha:region: eu-west-1
  kube-ha:etcd:
    members: 7
  aws:profile: platform
  aws:assumeRoles:
    - roleArn: r
      externalId:
        secure: v1:x
"""


def engine(tmp_path: Path, text: str) -> Any:
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks/Pulumi.s.yaml").write_text(text)
    return SimpleNamespace(stack="s", repository=tmp_path, read=lambda *_: '[{"externalId":"clear"}]\n')


def test_settings_are_those_of_the_program(tmp_path: Path) -> None:
    settings = configuration.load_settings(engine(tmp_path, FILE))
    assert (settings.cloud, settings.etcd.members) == ("aws", 7)


def test_only_what_is_encrypted_is_asked_of_the_engine(tmp_path: Path) -> None:
    found = configuration.read_namespace(engine(tmp_path, FILE), "aws")
    assert found == {"profile": "platform", "assumeRoles": '[{"externalId":"clear"}]'}


def test_settings_that_cannot_be_name_the_stack(tmp_path: Path) -> None:
    with pytest.raises(EngineError, match=r"^stack s:\nkube-ha:scenario: missing"):
        configuration.load_settings(engine(tmp_path, "config:\n  cloud: local\n"))


def test_a_date_without_quotes_is_a_text(tmp_path: Path) -> None:
    text = FILE.replace("  aws:profile", "  kube-ha:tags: {Ends: 2027-01-31}\n  aws:profile")
    assert configuration.load_settings(engine(tmp_path, text)).tags == {"Ends": "2027-01-31"}
