"""How this desk gets at a private GKE cluster: by a name that Google's own front answers, with Google's plugin."""

import ssl
from types import SimpleNamespace
from unittest.mock import ANY, MagicMock

import pytest

from kube_ha.cli import api_access, kubeconfig
from kube_ha.cli.refused import RefusedError
from kube_ha.components.gcp.managed.kubeconfig import PLUGIN, render

NAME = "gke-1a2b.europe-west1.gke.goog"
TEXT = render("prod-gke", f"https://{NAME}", None)


def test_the_dns_endpoint_is_checked_by_the_authorities_that_everybody_trusts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kubeconfig.socket, "create_connection", MagicMock())
    monkeypatch.setattr(ssl, "create_default_context", context := MagicMock())
    assert kubeconfig.is_api_reachable(TEXT)
    context.assert_called_once_with(cadata=None)
    context.return_value.wrap_socket.assert_called_once_with(ANY, server_hostname=NAME)


def test_without_googles_plugin_the_way_to_get_it_is_told(monkeypatch: pytest.MonkeyPatch) -> None:
    engine = SimpleNamespace(stack="prod-gke")
    monkeypatch.setattr(kubeconfig, "admin_kubeconfig", lambda _: TEXT)
    monkeypatch.setattr(api_access, "is_local", lambda _: False)
    monkeypatch.setattr(kubeconfig.shutil, "which", lambda _: None)
    with pytest.raises(RefusedError, match=f"gcloud components install {PLUGIN}"), api_access.open_kubeconfig(engine):
        pass
