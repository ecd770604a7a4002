"""The effect of changing each setting on a running cloud stack, as its field declares it (`settings/traits.py`).

docs/settings-reference.md shows these effects. tests/long/changes compares them with the official providers' plans.
"""

from collections.abc import Mapping
from typing import Final

from kube_ha.settings.fields import SettingFields
from kube_ha.settings.traits import Rule, declared

RULES: Final[Mapping[str, Rule]] = {
    setting.path: setting.rule for setting in declared(SettingFields) if setting.rule and not setting.is_group
}
