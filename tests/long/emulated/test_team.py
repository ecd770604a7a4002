"""Three computers share the smallest AWS stack. tests/long/team has the complete test."""

from tests.support.team.interfaces import KubeHa
from tests.support.team.team import files, new_team, published

__all__ = ["files", "published"]


def test_a_runner_creates_a_laptop_previews_and_another_runner_destroys(published, tmp_path):
    with new_team(tmp_path, "dev-aws", published) as team:
        commands = KubeHa(team)
        with team.runner("first-runner") as runner:
            commands.create(runner)
        with team.laptop() as laptop:
            commands.set_up(laptop)
            team.check_status(laptop)
            team.check_no_changes(commands.preview(laptop))
        with team.runner("second-runner") as runner:
            commands.destroy(runner)
        team.check_destroyed()
