"""A new setting needs only its field."""

from typing import Annotated

import pytest

from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.group import Group
from kube_ha.settings.rules.applicability import inapplicable_paths
from kube_ha.settings.traits import HOSTS, IN_PLACE, ROLL, SELF_MANAGED, Secrecy, change, declared, not_on


class Mirror(Group):
    url: str = ""
    token: Annotated[str | None, not_on(HOSTS), change(ROLL), Secrecy.LOGIN] = None


class Example(Group):
    own_mirrors: Annotated[tuple[Mirror, ...], SELF_MANAGED, change(IN_PLACE)] = ()


def test_setting_inherits_the_effect_of_its_group_unless_it_has_its_own():
    assert {setting.path: (setting.rule.effects, setting.secrecy) for setting in declared(Example)} == {
        "ownMirrors": (IN_PLACE, None),
        "ownMirrors[N].url": (IN_PLACE, None),
        "ownMirrors[N].token": (ROLL, Secrecy.LOGIN),
    }


@pytest.mark.parametrize(
    ("cloud", "management", "refused"),
    [
        (Cloud.AWS, Management.SELF_MANAGED, []),
        (Cloud.AWS, Management.MANAGED, ["ownMirrors"]),
        (Cloud.HOSTS, Management.SELF_MANAGED, ["ownMirrors[1].token"]),
    ],
)
def test_setting_is_refused_outside_its_platforms(cloud, management, refused):
    settings = Example(own_mirrors=(Mirror(url="a", token=None), Mirror(token="b")))  # noqa: S106
    assert list(inapplicable_paths(settings, cloud, management)) == refused
