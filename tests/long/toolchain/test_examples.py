"""The examples of docs/package.md in other languages than Python, whose tools take minutes to build."""

import pytest

from tests.support.program.examples import preview_example


@pytest.mark.parametrize("language", ["yaml", "typescript", "go"])
def test_a_control_plane_is_one_component_of_the_users_program(language, tmp_path):
    resources = preview_example(language, tmp_path)
    assert resources["kube-ha:aws:ControlPlane"]["parent"].endswith("kube-ha:index:ControlPlane::company")
