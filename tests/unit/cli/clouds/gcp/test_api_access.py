"""Tests of access to a private GKE cluster through its DNS endpoint and Google's auth plugin."""

import ssl
from types import SimpleNamespace
from unittest.mock import ANY, MagicMock

import pytest

from kube_ha.cli.access import api_access, kubeconfig
from kube_ha.components.gcp.managed.kubeconfig import PLUGIN, render
from kube_ha.operations.base.refused import RefusedError

NAME = "gke-1a2b.europe-west1.gke.goog"
KUBECONFIG = render("prod-gke", f"https://{NAME}", None)


def test_dns_endpoint_is_verified_with_the_system_cas(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("socket.create_connection", MagicMock())
    monkeypatch.setattr(ssl, "create_default_context", context := MagicMock())
    assert kubeconfig.is_api_reachable(KUBECONFIG)
    context.assert_called_once_with(cadata=None)
    context.return_value.wrap_socket.assert_called_once_with(ANY, server_hostname=NAME)


def test_missing_auth_plugin_error_includes_the_install_command(monkeypatch: pytest.MonkeyPatch) -> None:
    engine = SimpleNamespace(stack="prod-gke", resources=list)
    monkeypatch.setattr(kubeconfig, "admin_kubeconfig", lambda _: KUBECONFIG)
    monkeypatch.setattr(api_access, "is_local", lambda _: False)
    monkeypatch.setattr("shutil.which", lambda _: None)
    with pytest.raises(RefusedError, match=f"gcloud components install {PLUGIN}"), api_access.open_kubeconfig(engine):
        pass
