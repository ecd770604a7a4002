"""The `Pki` component with the real engine."""

from kube_ha.node.keys import encryption
from tests.support.program.pki_project import PkiProject
from tests.support.toolchain.language_host import engine

pytestmark = engine


def test_no_key_of_a_new_stack_is_readable(tmp_path):
    project = PkiProject.begun(tmp_path)
    output = project.up()
    encryption.check(project.keys()["key"])
    assert "exposed keys" not in output
    assert project.leaked(output, project.run("destroy", "--preview-only", "--diff")) == {}
