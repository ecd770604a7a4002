"""Volumes of local stacks: what makes them runs where its image is, and takes what it is given."""

import subprocess
from pathlib import Path

import pytest

from kube_ha.node.kubernetes import local_storage
from kube_ha.node.kubernetes.storage_class import default_class_names
from kube_ha.toolchain import add_ons
from tests.support.rendering.fixtures import Judge, Tool


def test_its_version_is_the_one_that_is_built() -> None:
    assert local_storage.VERSION == add_ons.LOCAL_PATH_PROVISIONER


def test_claims_that_name_no_class_get_a_volume_where_their_pod_runs() -> None:
    made = local_storage.storage_class()
    assert default_class_names([made]) == {"local-path"}
    assert made["volumeBindingMode"] == "WaitForFirstConsumer"


def test_no_registry_is_asked_for_its_image() -> None:
    (container,) = local_storage.deployment()["spec"]["template"]["spec"]["containers"]
    (helper,) = local_storage.helper()["spec"]["containers"]
    assert {(one["image"], one["imagePullPolicy"]) for one in (container, helper)} == {(local_storage.IMAGE, "Never")}


def test_the_program_knows_its_flags(tool: Tool, accepted: Judge) -> None:
    (container,) = local_storage.deployment()["spec"]["template"]["spec"]["containers"]
    command, *flags = container["args"]
    known = accepted("", tool("local-path-provisioner"), command, "--help").stdout
    assert [flag for flag in flags if flag.partition("=")[0] not in known] == []


@pytest.mark.parametrize("name", ["a", "with space"])
def test_folders_are_anybodys_and_go_with_what_is_in_them(tmp_path: Path, name: str) -> None:
    folder = tmp_path / name

    def run(script: str) -> None:
        subprocess.run(["sh", "-c", local_storage.SCRIPTS[script]], env={"VOL_DIR": str(folder)}, check=True)

    run("setup")
    assert folder.stat().st_mode & 0o777 == 0o777
    (folder / "data").write_text("content")
    run("setup")
    assert (folder / "data").read_text() == "content"
    run("teardown")
    assert not folder.exists()
