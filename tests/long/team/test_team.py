"""A team operates `prod-aws` from several computers. Each computer is deleted before the next one starts."""

import pytest

from kube_ha.settings.stack import decode_value
from tests.support.team.interfaces import KubeHa, Pulumi, Workflows
from tests.support.team.team import FLAG, VALUE, files, new_team, published
from tests.support.toolchain.publishers import PATCHES, publish

__all__ = ["files", "published"]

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


def test_a_laptop_uses_the_checksums_that_a_runner_stored_for_an_unpinned_patch(published, files, tmp_path):
    publish(files)
    with new_team(tmp_path, "prod-aws", published) as team:
        commands = KubeHa(team)
        with team.laptop() as laptop:
            team.change(laptop, {key: decode_value(value) for key, value in PATCHES.items()})
            laptop.push()
        with team.runner("runner") as runner:
            commands.create(runner)
        with team.laptop() as laptop:
            commands.set_up(laptop)
            laptop.run(".venv/bin/kube-ha outdated --stack prod-aws", status=2)
            team.check_no_changes(commands.preview(laptop))
        publish(files, "replaced")
        with team.laptop() as laptop:
            commands.set_up(laptop)
            refused = laptop.run(f".venv/bin/kube-ha preview --stack {team.stack}", status=1)
            assert "was rejected: its sha256 is" in refused.stdout + refused.stderr
