"""Users' programs work with the oldest supported SDK of Pulumi. The integration tier checks the newest one."""

from kube_ha.pulumi_sdk import TESTED
from tests.support.program.wheels import check_programs, wheel

__all__ = ["wheel"]


def test_stacks_examples_and_docs_run_under_the_public_mocks(wheel, tmp_path):
    check_programs(tmp_path, wheel, TESTED[0])
