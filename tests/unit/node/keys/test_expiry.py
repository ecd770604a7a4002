"""Tests of certificate expiry reporting and renewal."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from kube_ha.node.base.metrics import Metrics
from kube_ha.node.keys import renewal
from kube_ha.node.keys.certificates import LIFETIME, KeyPair, Request, issue
from kube_ha.node.keys.expiry import days_left
from kube_ha.node.keys.master_keys import LEAVES, PKI
from kube_ha.node.kubernetes import phases
from tests.support.agent.fixtures import idle_member


def write_leaf(root: Path, place: str, issuer: KeyPair, age: timedelta) -> None:
    """Write a leaf certificate of this age, with its key in the same file as the kubelet stores it."""
    leaf = issue(issuer, Request(common_name="leaf", client=True), datetime.now(UTC) - age)
    path = root / place
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(leaf.certificate + leaf.key)


@pytest.mark.parametrize(
    "oldest",
    ["etc/kubernetes/pki/apiserver.crt", "etc/kubernetes/pki/etcd/ca.crt", "etc/kube-ha/etcd/peer.crt",
     "var/lib/kubelet/pki/kubelet-client-current.pem"],
)  # fmt: skip
def test_earliest_expiry_is_reported_from_any_location(tmp_path: Path, issuer: KeyPair, oldest: str) -> None:
    write_leaf(tmp_path, "etc/kubernetes/pki/front-proxy-client.crt", issuer, timedelta(days=10))
    write_leaf(tmp_path, oldest, issuer, timedelta(days=350))
    metrics = Metrics()
    left = days_left(tmp_path, metrics)
    assert left == pytest.approx(LIFETIME.days - 350, abs=0.1)
    assert f'certificate_end_timestamp_seconds{{file="{oldest}"}}' in metrics.render()


def test_machine_without_certificates_reports_no_expiry(tmp_path: Path) -> None:
    assert days_left(tmp_path, Metrics()) is None


def test_a_certificate_that_is_being_written_is_not_an_error(tmp_path: Path, issuer: KeyPair) -> None:
    write_leaf(tmp_path, "etc/kube-ha/etcd/peer.crt", issuer, timedelta(days=65))
    (tmp_path / "etc/kube-ha/etcd/server.crt").write_bytes(b"")
    assert days_left(tmp_path, Metrics()) == pytest.approx(LIFETIME.days - 65, abs=0.1)


@pytest.mark.parametrize(("age", "made"), [(10, False), (300, True), (400, True)])
def test_old_certificates_are_renewed_before_the_api_server_starts(
    tmp_path: Path, issuer: KeyPair, monkeypatch: pytest.MonkeyPatch, age: int, made: bool
) -> None:
    """With expired certificates no API server would start, so the normal renewal could not run."""
    context, ran = idle_member(tmp_path), list[str]()
    monkeypatch.setattr(phases, "files", lambda context, host: {})
    monkeypatch.setattr(phases, "fingerprint", lambda context, contents: "the same")
    monkeypatch.setattr(phases, "trust_every_generation", lambda context: None)
    monkeypatch.setattr(phases, "kubeadm_init", lambda context, phase: ran.append(phase[0]))
    phases.fingerprint_file(context).parent.mkdir(parents=True)
    phases.fingerprint_file(context).write_text("the same")
    for leaf in LEAVES:
        write_leaf(tmp_path, f"{PKI}/{leaf}.crt", issuer, timedelta(days=age))
    written = tmp_path / "var/lib/kubelet/config.yaml"
    written.parent.mkdir(parents=True)
    written.touch()
    host: Any = None
    assert phases.run_local(context, host) is made
    assert ran == (["certs", "kubeconfig", "control-plane", "kubelet-start"] if made else [])
    assert (tmp_path / PKI / "apiserver.crt").exists() is not made, "kubeadm keeps a certificate that is there"


@pytest.mark.parametrize(("ends", "given_back"), [(True, ["kube-controller-manager"]), (False, [])])
def test_controller_manager_restart_releases_the_lease_only_after_exit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, ends: bool, given_back: list[str]
) -> None:
    """The kubelet may already have started the next process. A process that has not exited is still the leader."""
    running, released = {"kube-controller-manager": [7], "kube-scheduler": [8]}, list[str]()

    def terminate(component: str) -> None:
        if ends:
            running[component] = [9]

    monkeypatch.setattr(renewal, "EXIT_TIMEOUT_SECONDS", 0.2)
    monkeypatch.setattr(renewal, "processes", lambda component: running[component])
    monkeypatch.setattr(renewal, "terminate", terminate)
    monkeypatch.setattr(renewal, "release_lease", lambda lease: released.append(lease) or "free")
    for component in running:
        renewal.restart(idle_member(tmp_path), component)
    assert released == given_back
