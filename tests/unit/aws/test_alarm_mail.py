"""An alarm that nobody hears is none: a stack can say who gets it by mail."""

import pulumi

from tests.support.program.recorder import build


def test_each_address_subscribes_to_the_stacks_topic() -> None:
    from kube_ha.components.aws.alarms import create_topic

    def program() -> list[pulumi.Output[str]]:
        return [create_topic("prod-aws", "key", ["a@example.com", "b@example.com"], pulumi.ResourceOptions()).arn]

    made = build(program, "prod-aws")
    mails = [one for one in made if one.type == "aws:sns/topicSubscription:TopicSubscription"]
    assert sorted((one.inputs["protocol"], one.inputs["endpoint"]) for one in mails) == [
        ("email", "a@example.com"),
        ("email", "b@example.com"),
    ]
    assert len({one.parent for one in mails}) == 1
