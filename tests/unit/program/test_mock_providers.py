"""A mock provider generates the keys of a cloud stack only on an emulated cloud, or if the stack file asks for it."""

import pytest

from kube_ha.control_plane import getting
from kube_ha.settings.stack import SettingsError
from kube_ha.toolchain import plugins
from tests.support.program.stacks import settings_of


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """A clone with a mock provider for tls, as seen by a program under the real engine."""
    plugins.stand_in(tmp_path, "tls", "5.2.0")
    monkeypatch.setenv("PULUMI_HOME", str(plugins.own_home(tmp_path)))
    monkeypatch.setattr(getting, "get_monitor", object)
    return tmp_path


def test_a_cloud_stack_is_refused(clone):
    assert not getting.substitutes_allowed(settings_of("prod-aws"))
    with pytest.raises(SettingsError, match=r"has mock providers \(tls\).*kube-ha:allowSubstitutes: true"):
        getting.refuse_mock_providers(settings_of("prod-aws"))


def test_a_local_stack_a_stack_that_asks_and_an_emulated_cloud_may_use_them(clone):
    assert getting.substitutes_allowed(settings_of("local"))
    assert getting.substitutes_allowed(settings_of("prod-aws").model_copy(update={"allow_substitutes": True}))
    plugins.stand_in(clone, "azure-native", "3.0.0")
    assert getting.substitutes_allowed(settings_of("prod-aks"))
    assert not getting.substitutes_allowed(settings_of("prod-aws"))


def test_an_official_plugin_is_no_mock(clone):
    plugins.launcher(clone, "tls", "5.2.0").write_bytes(b"\x7fELF")
    assert not plugins.is_mock(plugins.own_home(clone), "tls")
    getting.refuse_mock_providers(settings_of("prod-aws"))
