"""The Python example of docs/package.md. The long group `toolchain` has the other languages."""

from tests.support.program.examples import preview_example


def test_a_control_plane_is_one_component_of_the_users_program(tmp_path):
    resources = preview_example("python", tmp_path)
    assert resources["kube-ha:aws:ControlPlane"]["parent"].endswith("kube-ha:index:ControlPlane::company")
