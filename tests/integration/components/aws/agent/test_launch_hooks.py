"""The agent's role suffices to list the groups and to complete their launch hooks."""

from kube_ha.node.base.cloud import Stage
from kube_ha.node.platforms.aws import CHECKS_HOOK, START_HOOK
from kube_ha.node.workers.worker_drain import READY_HOOK
from tests.support.aws.agent.fixtures import boot


def launch_with_hooks(world, name, role, *hooks):
    world.launch(name, 0, role=role)
    for hook in hooks:
        world.ask(
            "autoscaling", "put_lifecycle_hook", AutoScalingGroupName=name, LifecycleHookName=hook,
            LifecycleTransition="autoscaling:EC2_INSTANCE_LAUNCHING", HeartbeatTimeout=600, DefaultResult="ABANDON",
        )  # fmt: skip
    world.ask(
        "autoscaling", "update_auto_scaling_group", AutoScalingGroupName=name, MinSize=1, MaxSize=1, DesiredCapacity=1
    )
    return world.instances(name)[0]


def find(cloud, name, instance):
    (group,) = (group for group in cloud.groups() if group.name == name)
    return group, next(entry for entry in group.instances if entry.id == instance)


def test_machine_enters_service_when_its_agent_starts_and_later_leaves_without_waiting_for_that_hook(world, tmp_path):
    instance = launch_with_hooks(world, "starting", "member", START_HOOK)
    with boot(world, instance, "starting", tmp_path) as machine:
        cloud = machine.cloud
        group, starting = find(cloud, "starting", instance)
        assert (starting.stage, group.is_workers) == (Stage.STARTING, False)
        assert [cloud.enter_service(), cloud.enter_service()] == [False, True]
        cloud.reject(group, starting)
        assert find(cloud, "starting", instance)[1].stage is Stage.SERVING, "a late rejection has no effect"
        assert [hook["LifecycleHookName"] for hook in cloud._hooks()] == ["leave"]


def test_worker_needs_both_of_its_hooks_and_can_be_rejected(machine, world):
    cloud, first = machine.cloud, launch_with_hooks(world, "tested", "worker", READY_HOOK, CHECKS_HOOK)
    cloud.hold(*find(cloud, "tested", first))
    cloud.reject(*find(cloud, "tested", first))
    assert find(cloud, "tested", first)[1].stage is Stage.LEAVING
    (second,) = set(world.instances("tested")) - {first}
    cloud._signal("tested", second, READY_HOOK, "CONTINUE")
    assert find(cloud, "tested", second)[1].stage is Stage.STARTING
    cloud.admit(*find(cloud, "tested", second))
    assert find(cloud, "tested", second)[1].stage is Stage.SERVING


def test_group_of_the_user_with_the_tag_of_the_cluster_is_left_alone(machine, world):
    world.launch("bastions")
    assert "bastions" not in [group.name for group in machine.cloud.groups()]
