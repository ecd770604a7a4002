"""In an incident, `kube-ha status` prints one screen that starts with the likely cause."""

import json
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.cli.status import incident, incident_screen, show
from kube_ha.cli.status.assess import NEXT_STEPS, assess
from kube_ha.cli.status.model import Instance, ManagedPart, Observations
from kube_ha.node.overload.subjects import CAUSES
from tests.unit.cli.status.test_status import NAMES, NOW, beat, healthy_cluster

NOISE = "dial tcp 10.0.1.21:2379: i/o timeout " * 40


def cluster(api_error="", *, lost=(), **beats):
    """`one`, `two` and `three` change the heartbeats. As on hosts, an agent's problem is also its instance's."""
    observed = healthy_cluster()
    for index, word in enumerate(("one", "two", "three")):
        fields = beats.get(word, {})
        if "message" in fields:
            fields = {
                **fields,
                "ready": False,
                "message": "; ".join([fields["message"], *fields.get("warnings", {}).values()]),
            }
            observed.instances[index] = replace(
                observed.instances[index], problem=f"step: {fields['message']}", agent_responds=True
            )
        observed.heartbeats[NAMES[index]] = beat(NAMES[index], **fields)
    observed.instances = [instance for instance in observed.instances if instance.machine not in lost]
    return replace(observed, api_error=api_error, nodes=[] if api_error else observed.nodes)


def subjects(issues):
    return [issue.subject for issue in issues]


def flood():
    """The warnings that a flood of large ConfigMaps caused on three nodes."""
    tasks = {task: f"{task}: {NOISE}" for task in ("changes", "snapshots", "routes", "aggregated-apis", "leaders")}
    warnings = {**tasks, "memory": "the kernel killed etcd", "data-full": "configmaps in shop fill 415 of 80 MiB"}
    state = {
        "message": f"etcd has no leader: {NOISE}",
        "warnings": warnings,
        "culprits": {"data-full": ("eve", "configmaps")},
    }
    stopped = {**state, "etcd": None}
    return cluster(NOISE, one=stopped, two=stopped, three={**state, "warnings": {**warnings, "clock": "9 s off"}})


def screen(observed, capsys, **options):
    show.print_report(assess(observed), **options)
    return capsys.readouterr().out.splitlines()


def test_flood_fits_one_screen_with_its_cause_first(capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(show.runbook, "default_page", lambda: "docs/on-call.md")
    lines = screen(flood(), capsys)
    assert sum(max(-(-len(line) // 80), 1) for line in lines) <= 23
    assert lines[:4] == [
        "stack prod: NOT HEALTHY",
        "",
        "problem: master-1, master-2, master-3: configmaps in shop fill 415 of 80 MiB",
        "impact:  The API is down. Pods keep running, but nothing is deployed, scaled or",
    ]
    assert any("`kube-ha throttle --user=eve --resource=configmaps --stack prod`" in line for line in lines)
    assert "other:   master-3: 9 s off" in lines
    assert lines[-1] == "details: kube-ha status --stack prod --all"
    assert "logs" not in "".join(lines)


def test_all_and_json_keep_every_message(capsys):
    report = assess(flood())
    issues = [*report.problems, *report.warnings]
    assert len(issues) == 13
    text, document = "\n".join(screen(flood(), capsys, everything=True)), json.loads(json.dumps(show.to_json(report)))
    assert all(issue.message in text for issue in issues)
    assert [entry["message"] for entry in document["problems"] + document["warnings"]] == [i.message for i in issues]
    assert document["incident"]["cause"]["subject"] == "data-full"


EXIT = {"kube-apiserver-exit": "kube-apiserver exits"}
SURVIVOR = {"message": "no leader", "warnings": {**EXIT, "memory": "killed"}}
FULL = {"message": "the volume is full", "etcd": None, "warnings": {"disk": "full", "etcd-exit": "no space"}}
BROKEN = {"message": "not ready", "warnings": EXIT}
RESTORING = {"message": "restoring"}
DNS = {"warnings": {"dns": "down"}}


@pytest.mark.parametrize(
    ("observed", "cause", "impact", "unrelated"),
    [
        (cluster(lost=["master-2"]), "lost-machine", "None so far", []),
        (cluster("timeout", lost=NAMES[1:], one=SURVIVOR), "quorum", "The API is down", ["memory"]),
        (cluster("timeout", one=FULL, two=FULL, three={"message": "no leader"}), "disk", "The API is down", []),
        (cluster("timeout", one=BROKEN, two=BROKEN, three=BROKEN), "kube-apiserver-exit", "The API is down", []),
        (cluster(one={**BROKEN, "warnings": {**EXIT, "disk": "9% free"}}), "kube-apiserver-exit", "None", ["disk"]),
        (
            cluster(one=RESTORING, two=RESTORING, three=RESTORING),
            "unhealthy-machine", "may fail at any time", ["unhealthy-machine"] * 2,
        ),
        (cluster("timeout"), "api", "This workstation", []),
        (cluster("timeout", lost=["master-1"]), "api", "This workstation", ["lost-machine"]),
        (cluster(one={"message": "booting", **DNS}, two=DNS), "dns", "resolve names", ["unhealthy-machine"]),
        (cluster(one={"warnings": {"dns": "down", "leaders": "webhook"}}), "leaders", "No pods are created", []),
        (cluster(one={"warnings": {"dns": "down", "dns-memory": "killed"}}), "dns-memory", "resolve names", []),
        (cluster(one={"warnings": {"leaders": "idle", "etcd-full": "full"}}), "etcd-full", "rejects all writes", []),
        (replace(cluster(lost=["master-2"]), launch_failures=["quota"]), "failed-launch", "None so far", []),
        (
            replace(cluster("expired"), instances=None, heartbeats={}, errors={"cloud": "expired", "bucket": "no"}),
            "unread-source", "Unknown", [],
        ),
        (
            Observations(
                "prod", NOW, {"controlPlane": "managed", "members": []}, api_error="timeout",
                parts=[ManagedPart("control plane", "1.37", "FAILED", problem="the key is disabled")],
            ),
            "managed-part", "The API is down", [],
        ),
    ],
)  # fmt: skip
def test_likely_cause(observed, cause, impact, unrelated):
    found = assess(observed).incident
    assert (found.cause.subject, subjects(found.unrelated)) == (cause, unrelated)
    assert impact in found.impact


def test_overload_does_not_explain_a_member_whose_disk_is_full():
    data = {"data-full": "the cluster stores 98 of 80 MiB"}

    def stopped(state):
        disk = f"the disk at /var/lib/etcd is {state}: it has 0.0 of 9.7 GiB free"
        return {**FULL, "warnings": {**FULL["warnings"], **data, "disk": disk}}

    report = assess(cluster(two=stopped("full")))
    assert subjects(report.incident.unrelated) == ["stopped-member", "disk", "etcd-exit"]
    assert "overload" not in report.problems[0].next_step
    for state, cause in (("full", "disk"), ("almost full", "data-full")):
        observed = cluster("timeout", one=stopped(state), two=stopped(state), three={"message": "no leader"})
        assert assess(observed).incident.cause.subject == cause


def test_load_balancers_explain_an_unreachable_api_only_if_all_are_down():
    observed = cluster("timeout")
    down = Instance("b-1", "balancer-1", "balancer", "zone-a", problem="not running")
    for second, cause in ((replace(down, problem="", ready=True), "the API is"), (down, "balancer-1")):
        instances = [*observed.instances, down, replace(second, id="b-2", machine="balancer-2")]
        assert assess(replace(observed, instances=instances)).incident.cause.message.startswith(cause)


def test_warnings_that_users_do_not_notice_are_no_incident():
    assert assess(cluster(one={"warnings": {"clock": "9 s off", "data-size": "70%"}})).incident is None


def test_long_error_keeps_its_reason_and_cannot_control_the_terminal(capsys):
    warnings = {"kubelet-exit": f"kubelet exits with this error: \x1b[2J\n{NOISE} maxPods must not be negative"}
    text = " ".join(" ".join(screen(cluster(one={"message": "not ready", "warnings": warnings}), capsys)).split())
    assert "problem: master-1: kubelet exits with this error: \\x1b[2J\\n" in text
    assert "maxPods must not be negative impact" in text


HEARTBEATS = st.fixed_dictionaries(
    {"warnings": st.dictionaries(st.sampled_from([*NEXT_STEPS, *CAUSES, "routes"]), st.sampled_from(["a", NOISE]))},
    optional={"message": st.sampled_from(["b", NOISE]), "etcd": st.none()},
)


@given(st.sampled_from(["", NOISE]), st.sets(st.sampled_from(NAMES)), HEARTBEATS, HEARTBEATS, HEARTBEATS)
def test_any_incident_fits_and_loses_no_issue(api_error, lost, one, two, three):
    report = assess(cluster(api_error, lost=lost, one=one, two=two, three=three))
    if (found := report.incident) is None:
        assert report.healthy
        return
    arranged = [found.cause, *found.related, *found.unrelated]
    assert sorted(map(repr, arranged)) == sorted(map(repr, [*report.problems, *report.warnings]))
    assert "result of the overload" not in found.cause.next_step
    link = (
        f"https://github.com/example/kube-ha/blob/HEAD/docs/on-call.md#{incident.RUNBOOK_ENTRIES[found.cause.subject]}"
    )
    assert sum(max(-(-len(line) // 80), 1) for line in incident_screen.lines(report, found, link, 80)) <= 21
