"""The agent names the cause of a full volume, a component that exits, and a wrong clock."""

import shutil
import time
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kube_ha.node.agent.loop import Loop
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd import health, member, repair, reserve
from kube_ha.node.healing import exits
from kube_ha.node.healing.clock import ClockCheck
from kube_ha.node.healing.status import Reporter
from kube_ha.node.keys import certificates, renewal
from kube_ha.node.kubernetes import kubelet, master, static_pods
from tests.support.agent.fixtures import idle_member
from tests.support.agent.recorded import RecordingStep, cloud_of, first_master

MIB = 1024**2


def set_free(monkeypatch, free_mib):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=1000 * MIB, free=free_mib * MIB))


def test_reserve_is_released_when_the_volume_fills_and_returns_only_with_room_to_spare(tmp_path, monkeypatch):
    present = []
    for free_mib in (900, 100, 90, 140, 900):
        set_free(monkeypatch, free_mib)
        reserve.maintain(tmp_path)
        present.append((tmp_path / reserve.FILE).exists())
    assert present == [True, True, False, False, True]
    assert (tmp_path / reserve.FILE).stat().st_blocks * 512 >= 50 * MIB


def test_full_volume_is_named_and_no_repair_starts(tmp_path, monkeypatch):
    context, step = idle_member(tmp_path), member.Etcd()
    context.paths.etcd_volume.mkdir(parents=True, exist_ok=True)
    (context.paths.etcd_volume / "filler").write_bytes(b"x" * MIB)
    set_free(monkeypatch, 0)
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: False)
    monkeypatch.setattr(member, "RECONSIDER_SECONDS", -1)
    monkeypatch.setattr(repair.Repair, "handle_crash", crash := Mock())
    for _ in range(3):
        assert "is full: 0 MiB are free, and its largest entry is filler" in step.tick(context)
    crash.assert_not_called()
    with pytest.raises(NotYetError, match="is full"):
        step.run(context)


def test_log_of_a_full_volume_is_not_read_as_damage():
    warning = '{"level":"warn","msg":"failed to copy","error":"write 0.wal.broken: no space left on device"}'
    fatal = (
        '{"level":"fatal","msg":"failed to repair WAL","error":"unexpected EOF","stacktrace":"' + "go:1 " * 99 + '"}'
    )
    assert repair.find_corruption_error(f"{warning}\n{fatal}") is None
    harmless = "sysctl: setting key: read-only file system"
    assert repair.find_corruption_error(f"{harmless}\n{fatal}") == "failed to repair WAL: unexpected EOF"


def test_unready_machine_shows_its_warnings_once(tmp_path):
    context, step = first_master(tmp_path), RecordingStep("a", [])
    step.error = NotYetError("waiting: it exits")
    context.warnings.update({"disk": "the disk is full", "exit": "it exits"})
    Loop(context, (step,), Reporter(context)).once()
    assert cloud_of(context).reports[-1] == (False, "a", "waiting: it exits; the disk is full")


def write_pod(context, last_line):
    for path, text in {
        f"{static_pods.MANIFESTS}/kube-apiserver.yaml": "",
        "var/log/pods/kube-system_kube-apiserver-m_1/kube-apiserver/3.log": f"2026-01-01Z stderr F {last_line}\n",
    }.items():
        (context.paths.root / path).parent.mkdir(parents=True, exist_ok=True)
        (context.paths.root / path).write_text(text)


def test_api_server_that_exits_is_reported_with_its_own_error_until_it_runs(tmp_path, monkeypatch):
    context, check, running = first_master(tmp_path), exits.Exits().check, set()
    monkeypatch.setattr(static_pods, "running_programs", lambda: running)
    write_pod(context, "I0101 00:00:00.0 1 server.go:1] Stopped listening")
    check(context)
    assert context.warnings == {}
    write_pod(context, 'E0101 00:00:00.0 1 run.go:72] "command failed" err="URL must not contain a query"')
    check(context)
    assert master.describe_unready(context, "Connection refused") == (
        "this node's API server is not ready: kube-apiserver exits with this error:"
        ' "command failed" err="URL must not contain a query"'
    )
    running.add("kube-apiserver")
    check(context)
    assert context.warnings, "a component in a crash loop runs for a moment"
    monkeypatch.setattr(exits, "HOLD_SECONDS", -1)
    check(context)
    assert context.warnings == {}


@pytest.mark.parametrize(("status", "expected"), [("1/FAILURE", "cannot load the file"), ("0/SUCCESS", "")])
def test_unit_that_fails_is_explained_by_its_own_output(tmp_path, status, expected):
    context = first_master(tmp_path)
    context.paths.units.mkdir(parents=True, exist_ok=True)
    (context.paths.units / kubelet.UNIT).touch()
    journal = (
        f"cannot load the file\nkubelet.service: Main process exited, code=exited, status={status}\nStopped kubelet"
    )
    context.services = Mock(output_end=Mock(return_value=journal))
    assert exits.exit_error(context, "kubelet") == expected


@pytest.mark.parametrize("store_answers", [True, False])
def test_clock_jump_is_noticed_at_once_and_costs_one_request(tmp_path, monkeypatch, store_answers):
    context, real_time = first_master(tmp_path), time.time
    store = Mock(side_effect=(lambda _: real_time()) if store_answers else CloudError("RequestTimeTooSkewed"))
    clock = ClockCheck(store)
    for offset, expected in ((0, None), (0, None), (-36000, "by -36000 s"), (0, None)):
        monkeypatch.setattr(time, "time", lambda offset=offset: real_time() + offset)
        clock.check(context)
        assert expected in context.warnings["clock"] if expected else not context.warnings
    assert store.call_count == 3


def test_certificate_that_is_not_valid_yet_is_renewed(issuer):
    request = certificates.Request("a", client=True)
    leaf = certificates.issue(issuer, request)
    assert certificates.is_current(leaf, issuer.certificate, request)
    assert not certificates.is_current(leaf, issuer.certificate, request, datetime.now(UTC) - timedelta(hours=10))


def test_certificates_are_renewed_only_after_a_wrong_clock_is_corrected(tmp_path, monkeypatch):
    context, step = first_master(tmp_path), renewal.Renewal()
    monkeypatch.setattr(renewal, "ensure_etcd_client_certificate", renew := Mock(return_value=False))
    monkeypatch.setattr(renewal, "renewal_due", lambda _: False)
    context.warnings["clock"] = "a year ahead"
    step.tick(context)
    step.tick(context)
    renew.assert_not_called()
    context.warnings.clear()
    step.tick(context)
    renew.assert_called_once()
