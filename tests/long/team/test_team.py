"""A team operates `prod-aws` from several computers. Each computer is deleted before the next one starts."""

import pytest

from tests.support.team.interfaces import KubeHa, Pulumi, Workflows
from tests.support.team.team import FLAG, VALUE, new_team, published

__all__ = ["published"]

pytestmark = pytest.mark.timeout(2400)


@pytest.mark.parametrize("interface", [Pulumi, KubeHa, Workflows])
def test_a_runner_creates_a_laptop_changes_and_another_runner_destroys(interface, published, tmp_path):
    with new_team(tmp_path, "prod-aws", published) as team:
        commands = interface(team)
        with team.runner("first-runner") as runner:
            commands.create(runner)
            needed = set(team.machine_downloads())
        assert needed
        agents = team.agents()
        machines = (agents.instances(), team.launch_template_versions())

        with team.laptop() as laptop:
            commands.set_up(laptop)
            team.check_status(laptop)
            laptop.run(f".venv/bin/kube-ha drift --stack {team.stack}")
            assert team.machine_downloads() == [], "status and drift need none of the machines' files"
            team.check_no_changes(commands.preview(laptop))
            assert set(team.machine_downloads()) == needed
            team.change_flag(laptop)
            with agents.applying_settings():
                commands.apply(laptop)
            team.check_status(laptop)
            laptop.push()
        (applied,) = agents.applied.values()
        assert FLAG in str(applied)
        assert VALUE in str(applied)
        assert (agents.instances(), team.launch_template_versions()) == machines

        if interface is Workflows:
            with team.runner("pull-request-runner") as runner:
                team.check_no_changes(commands.run_job(runner, "pull-request", "preview", cached=True))
                assert team.downloaded == [], "the workflows' cache must hold every download"

        with team.runner("second-runner") as runner:
            commands.destroy(runner)
        team.check_destroyed()
