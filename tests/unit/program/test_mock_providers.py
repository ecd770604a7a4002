"""A mock provider generates the keys of a cloud stack only on an emulated cloud, or if the stack file asks for it."""

import pytest

from kube_ha.control_plane import downloads
from kube_ha.settings.stack import SettingsError
from kube_ha.toolchain import plugins
from tests.support.program.stacks import settings_of


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """A clone with a mock provider for tls, as seen by a program under the real engine."""
    plugins.install_mock(tmp_path, "tls", "5.2.0")
    monkeypatch.setenv("PULUMI_HOME", str(plugins.mock_home(tmp_path)))
    monkeypatch.setattr(downloads, "get_monitor", object)
    return tmp_path


def test_a_cloud_stack_is_refused(clone):
    assert not downloads.substitutes_allowed(settings_of("prod-aws"))
    with pytest.raises(SettingsError, match=r"has mock providers \(tls\).*kube-ha:allowSubstitutes: true"):
        downloads.refuse_mock_providers(settings_of("prod-aws"))


def test_a_local_stack_a_stack_that_asks_and_an_emulated_cloud_may_use_them(clone):
    assert downloads.substitutes_allowed(settings_of("local"))
    assert downloads.substitutes_allowed(settings_of("prod-aws").model_copy(update={"allow_substitutes": True}))
    plugins.install_mock(clone, "azure-native", "3.0.0")
    assert downloads.substitutes_allowed(settings_of("prod-aks"))
    assert not downloads.substitutes_allowed(settings_of("prod-aws"))


def test_an_official_plugin_is_no_mock(clone):
    plugins.launcher(clone, "tls", "5.2.0").write_bytes(b"\x7fELF")
    assert not plugins.is_mock(plugins.mock_home(clone), "tls")
    downloads.refuse_mock_providers(settings_of("prod-aws"))
