from tests.support.toolchain.language_host import REPOSITORY, configured, engine, project

__all__ = ["configured", "project"]

pytestmark = engine

# The launcher of Pulumi 3.279 and later runs every program inside this handler.
PROGRAM = """
import pulumi
from kube_ha.components.aws import EksControlPlane
try:
    EksControlPlane("shop", scenario="best", region="eu-west-1")
except pulumi.runtime.settings._ErrorAlreadyReported:
    pass
"""


def test_error_in_a_users_program_has_no_traceback_with_the_launcher_of_newer_clis(project):
    project.env["PYTHONPATH"] = str(REPOSITORY)
    project.program(PROGRAM)
    output = project.run("preview", status=1)
    assert "scenario" in output
    assert "Traceback" not in output
    assert "AttributeError" not in output
