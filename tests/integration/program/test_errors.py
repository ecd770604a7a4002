from tests.support.toolchain.language_host import REPOSITORY, configured, engine, project

__all__ = ["configured", "project"]

pytestmark = engine


def test_error_in_a_users_program_has_no_traceback_when_the_cli_is_newer_than_the_sdk(project):
    project.env["PYTHONPATH"] = str(REPOSITORY)
    project.program(
        "from kube_ha.components.aws import EksControlPlane\n"
        "EksControlPlane('shop', scenario='best', region='eu-west-1')\n"
    )
    output = project.run("preview", status=1)
    assert "scenario" in output
    assert "Traceback" not in output
    assert "AttributeError" not in output
