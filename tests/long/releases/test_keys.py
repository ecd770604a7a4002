"""The encryption key of each release survives an update, and no release replaces a newer key. No machine boots."""

import subprocess
import sys
from base64 import b64decode

import pytest

from kube_ha.settings.state import immutable
from tests.support.program.pki_project import PkiProject
from tests.support.program.stacks import settings_of
from tests.support.releases import COMMITS
from tests.support.toolchain.language_host import engine

pytestmark = [*engine, pytest.mark.timeout(900)]

LAST_EXPOSING = "9657b062"
WARNING = "exposed keys"


@pytest.fixture
def project(tmp_path):
    return PkiProject.begun(tmp_path)


@pytest.mark.parametrize("commit", dict.fromkeys([*COMMITS.values(), LAST_EXPOSING]))
def test_the_key_survives_an_update_and_a_return(project, commit):
    project.up(commit=commit)
    before = project.keys()
    assert WARNING in project.up("protect=True, is_running=True")
    assert project.keys() == before
    project.up(commit=commit)
    assert project.keys() == before


def test_the_key_survives_a_failed_first_update_a_new_name_and_a_rotation(project):
    project.up(commit=LAST_EXPOSING, ending="pulumi.export('x', pki.admin.id.apply(lambda _: 1 / 0))", status=1)
    exposed = set(project.leaked())
    assert WARNING in project.up(name="store", options="aliases=[pulumi.Alias(name='shop')]")
    key = project.keys()["key"]
    assert exposed == {key.encode(), b64decode(key)}

    output = project.up("keys=AuthoritySettings(signing=2, trusted=[2])", name="store")
    assert WARNING not in output
    assert project.keys()["key1"] == key != project.keys()["key"]
    assert set(project.leaked(output)) == exposed


def test_the_preview_of_an_earlier_release_refuses_to_replace_a_new_key(project):
    project.up("protect=True")
    before = project.keys()
    project.declare(commit=LAST_EXPOSING)
    assert "protect" in project.run("up", "--yes", status=1)
    assert project.keys() == before


@pytest.mark.parametrize("commit", [COMMITS["0.3.0"], LAST_EXPOSING])
def test_an_earlier_release_refuses_the_saved_settings_even_without_a_preview(project, commit):
    settings = settings_of("local")
    now = immutable.settings_to_save(settings, settings.topology)
    saved = {**now, immutable.KEY: immutable.DERIVED_KEYS}
    script = f"from kube_ha.settings.immutable import validate_changes; validate_changes({now}, {saved})"
    result = subprocess.run(
        [sys.executable, "-c", script], cwd=project.source(commit), capture_output=True, text=True, check=False
    )
    assert "the running stack has keys that need kube-ha 0.5.0 or later" in result.stderr
