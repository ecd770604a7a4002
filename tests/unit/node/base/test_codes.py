"""Programs decide by codes, and released programs still find the words that they search for."""

import json
from dataclasses import asdict

import pytest

from kube_ha.control_plane import machine_progress
from kube_ha.node.agent.loop import Loop
from kube_ha.node.backup.objects import object_recovery, outcome
from kube_ha.node.backup.objects.undelete import preview
from kube_ha.node.base import codes, released_sentences
from kube_ha.node.base.step import NotYetError, Step
from kube_ha.node.configuration import RECONFIGURING, Progress
from kube_ha.node.etcd.membership import NO_QUORUM
from kube_ha.node.healing.agent_status import parse_status
from kube_ha.node.healing.heartbeat import Heartbeat
from kube_ha.node.healing.status import Reporter
from kube_ha.node.verify import roll_state
from tests.support.agent.recorded import first_master

RELEASED = {"machine": "master-1", "ready": True, "phase": "ready", "template": "t", "incarnation": "i"}
PENDING = "testing whether applications still work on this new machine"
STOPPED = "the update stopped at this machine, because DNS is down"
LOST = "no data, the cluster exists, and no quorum of it answers"


def test_messages_keep_the_words_that_released_programs_search_for(tmp_path, monkeypatch):
    assert (roll_state.PENDING_TEXT, roll_state.failure_text("DNS is down"), NO_QUORUM) == (PENDING, STOPPED, LOST)
    assert (RECONFIGURING, released_sentences.WAITING) == ("reconfiguring", "waiting")
    assert (codes.CHECKS_PENDING, codes.CHECKS_FAILED) == ("checks-pending", "checks-failed")
    assert outcome.FAILURES == ("not created", "not read", "not running", "not checked")
    assert object_recovery.EXISTING == "already in the cluster"
    monkeypatch.setattr(outcome, "check", lambda *_, **__: [])
    assert preview(first_master(tmp_path), object_recovery.plan([], [], [])) == ["would recover nothing"]


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("healthy", set()),
        (f"the disk is slow; {PENDING}", {"checks-pending"}),
        (STOPPED, {"checks-failed"}),
        (f"refuse: {LOST}", {"no-quorum"}),
        ("reconfiguring kubelet", {"reconfiguring"}),
    ],
)
def test_report_of_a_released_agent_gets_its_codes_from_the_message(message, expected):
    assert set(parse_status({**RELEASED, "message": message}).codes) == expected
    beat = Heartbeat.model_validate_json(json.dumps({**RELEASED, "time": 0, "instance": "i", "message": message}))
    assert set(beat.codes) == expected


def published(context, *steps):
    reporter = Reporter(context)
    Loop(context, steps, reporter).once()
    return machine_progress.pending_of(
        parse_status(json.loads(json.dumps(asdict(reporter.last_status)))), is_outdated=False
    )


def test_reworded_warning_still_stops_an_update(tmp_path):
    context = first_master(tmp_path)
    context.warnings[codes.CHECKS_FAILED] = "other words"
    assert published(context) == machine_progress.Pending("other words", has_stopped=True)


def test_tenants_text_in_a_warning_does_not_stop_an_update(tmp_path):
    context = first_master(tmp_path)
    context.warnings["webhook"] = f"a webhook rejects writes: {STOPPED}"
    assert published(context) is None


def test_step_passes_its_reason_on_as_a_code(tmp_path):
    class Waiting(Step):
        name = "etcd"

        def run(self, context):
            raise NotYetError("other words", reason=codes.NO_QUORUM)

    assert published(first_master(tmp_path), Waiting()).lacks_quorum


def test_stage_of_a_note_comes_from_its_words_only_if_a_released_agent_dropped_the_code():
    notes = {"a": "waiting, because b is down", "b": "reconfiguring etcd", "c": "waiting for nothing"}
    progress = Progress(notes=notes, stages={"c": codes.RECONFIGURING})
    assert (progress.in_stage(codes.WAITING), progress.in_stage(codes.RECONFIGURING)) == ({"a"}, {"b", "c"})
