"""A user's probe script removes a control plane node from the load balancers, and restores it."""

import tempfile
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from kube_ha.node.base.background import Background
from kube_ha.node.base.machine import Artifact, Role
from kube_ha.node.base.step import Context, Paths
from kube_ha.node.base.timeouts import PROBE
from kube_ha.node.etcd.leader_check import MemberCheck, Watch
from kube_ha.node.healing import agent_status, other_machines, status
from kube_ha.node.healing.probe import ARTIFACT, Probe, run_script
from tests.support.agent.fixtures import ME, OTHER, document
from tests.support.agent.processes import eventually, is_running

Script = Callable[[str], Path]


def artifact(file: Path) -> Artifact:
    """Return the machine document's artifact for a script."""
    return Artifact(name=ARTIFACT, key="k", sha256="0" * 64, path=str(file), executable=True)


@pytest.fixture
def script() -> Iterator[Script]:
    """A function that writes a world-readable script, as on a machine."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)

        def write(text: str) -> Path:
            file = Path(folder, "probe")
            file.write_text(text)
            file.chmod(0o755)
            return file

        yield write


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("#!/bin/sh\necho fine\n", None),
        ("#!/bin/sh\necho first\necho no route >&2\necho\nexit 3\n", "exit status 3: no route"),
        ("#!/bin/sh\nexit 1\n", "exit status 1"),
        ("#!/bin/sh\nkill -TERM $$\n", "killed by signal 15"),
        ("#!/usr/bin/none\n", "No such file or directory"),
        ("#!/bin/sh\nexec yes\n", "killed by signal 25: y"),
        ("#!/bin/sh\ntest ! -r /etc/shadow\n", None),
    ],
    ids=["success", "failure", "no output", "killed", "no such program", "too much output", "unprivileged"],
)
def test_script_result_is_reported(script: Script, text: str, why: str | None) -> None:
    answer = run_script(script(text), 5)
    assert answer == why if why is None else why in str(answer)


def test_hanging_script_is_killed_with_its_children(script: Script) -> None:
    file = script("#!/bin/sh\nsleep 987 &\nwait\n")
    assert run_script(file, 0.3) == "the script timed out after 0.3 s"
    # A killed process stays listed until it gets the processor again, which takes a moment on a busy machine.
    eventually(lambda: not is_running("sleep", "987"), "the script's child exits")


def test_state_changes_only_after_consecutive_results(script: Script, context: Context) -> None:
    yes, no = "#!/bin/sh\n", "#!/bin/sh\necho the uplink is down\nexit 1\n"
    file = script(yes)
    context.paths = Paths()
    context.machine = context.machine.model_copy(update={"artifacts": (artifact(file),)})
    probe = Probe()
    background = Background(context, Probe.name, lambda: probe.look(context), 0)
    watch = Watch(context, MemberCheck("127.0.0.1", 9), [])
    heard = []
    for text in [yes, *[no] * PROBE.threshold, yes, no, *[yes] * PROBE.threshold]:
        file.write_text(text)
        background.once()
        heard.append(watch.state().decode().strip())
    assert heard == ["up", "up", "down", "down", "down", "down", "up"]
    assert not context.warnings
    file.write_text(no)
    for _ in range(PROBE.threshold):
        background.once()
    assert "(loadBalancer.probe) failed: exit status 1: the uplink is down" in context.warnings[Probe.name]


def test_readyz_endpoint_reflects_the_probe(context: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    answers = {"api": "starts"}
    monkeypatch.setattr(status, "not_ready", lambda *_: answers["api"])
    server = status.serve(context, status.Reporter(context), 0)

    def heard() -> int:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{server.server_port}/readyz", timeout=5) as answer:
                return int(answer.status)
        except urllib.error.HTTPError as error:
            return error.code

    assert heard() == 503
    answers["api"] = ""
    assert heard() == 200
    context.probe_failure = "exit status 1"
    assert heard() == 503


def test_step_applies_only_with_a_probe_script() -> None:
    master = document("master-1", (ME, OTHER), role=Role.MASTER)
    assert not Probe().applies(master)
    assert Probe().applies(master.model_copy(update={"artifacts": (artifact(Path("/opt/kube-ha/probe")),)}))


def test_rolling_update_waits_for_a_node_whose_probe_fails(context: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    reporter = status.Reporter(context)
    monkeypatch.setattr(agent_status, "AGENT_PORT", status.serve(context, reporter, 0).server_port)
    heard = []
    for context.probe_failure in (None, "exit status 1"):
        reporter.publish(ready=True, phase="ready", message="healthy")
        heard.append(other_machines.is_ready("127.0.0.1"))
    assert heard == [True, False]
