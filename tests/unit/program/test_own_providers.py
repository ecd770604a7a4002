import pytest

from kube_ha.control_plane.own_providers import is_found

PROJECT = {"runtime": {"name": "python", "options": {"virtualenv": ".venv"}}}


@pytest.mark.parametrize(
    ("project", "path", "expected"),
    [
        (PROJECT, "{0}:/absent", False),
        (PROJECT, "{0}:{0}:/absent", True),
        ({"runtime": "python"}, "{0}:/absent", True),
        ({"runtime": "python"}, "/absent", False),
        ({**PROJECT, "plugins": {"providers": [{"name": "local", "path": "p"}]}}, "", True),
        ({**PROJECT, "plugins": {"providers": [{"name": "hosts", "path": "p"}]}}, "", False),
        ({**PROJECT, "packages": {"local": "./p"}}, "", True),
    ],
)
def test_a_provider_must_be_in_the_project_or_on_the_engines_path(tmp_path, project, path, expected):
    (tmp_path / "pulumi-resource-local").touch(0o755)
    assert is_found("local", project, path.format(tmp_path), tmp_path) is expected


@pytest.mark.parametrize(("content", "expected"), [(b"\x7fELF", False), (b"#!/bin/sh", True)])
def test_the_unrelated_provider_does_not_count(tmp_path, content, expected):
    (folder := tmp_path / "plugins/resource-local-v0.1.6").mkdir(parents=True)
    (folder / "pulumi-resource-local").write_bytes(content)
    assert is_found("local", PROJECT, "", tmp_path) is expected
