"""An administrator's kubeconfig is never written where git would pick it up."""

import pytest

from kube_ha.cli.kubeconfig import kubeconfig_path


@pytest.mark.parametrize(
    ("stack", "cluster", "name"),
    [("prod", "", "prod"), ("prod", "prod", "prod"), ("prod", "east", "prod-east"), ("org/prod", "", "org-prod")],
)
def test_an_existing_folder_is_hidden_from_git(tmp_path, monkeypatch, stack, cluster, name):
    monkeypatch.setattr("kube_ha.toolchain.environment.state", lambda: tmp_path)
    assert kubeconfig_path(stack, cluster) == tmp_path / f"kubeconfig-{name}"
    assert (tmp_path / ".gitignore").read_text() == "*\n"
