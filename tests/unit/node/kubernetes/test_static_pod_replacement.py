"""A new static pod must work, not only be healthy.

The kubelet gets the new pod only after the old pod is gone, because it would otherwise back off for 10 s.
"""

import itertools
import socket
from types import SimpleNamespace

import pytest

from kube_ha.node.base import waiting
from kube_ha.node.configuration import Component, Configuration, Part, document_name, leadership, parts
from kube_ha.node.kubernetes import phases
from kube_ha.node.kubernetes.api.kubectl import ReadError
from tests.support.agent.recorded import only_master

PART = Part.SCHEDULER


class Kubelet:
    """Stops the pod one second after its manifest is removed, and deletes the pod's directory a second later.

    It reserves the pod's name for another half second.
    """

    def __init__(self, context, monkeypatch, part=PART):
        root, self.seconds, self.stopping_since = context.paths.root, 0.0, None
        self.manifest, self.folder = phases.manifest_path(context, part), root / "var/lib/kubelet/pods/abc"
        log = root / f"var/log/pods/kube-system_{part}-master-1_abc/{part}/0.log"
        for file in (self.manifest, log, self.folder / "etc-hosts"):
            file.parent.mkdir(parents=True)
            file.write_text("old")
        self.seen = []
        clock = SimpleNamespace(monotonic=lambda: self.seconds, sleep=self.sleep)
        for module in (parts, waiting):
            monkeypatch.setattr(module, "time", clock)
        monkeypatch.setattr(parts, "processes", lambda _: [] if self.has_stopped_for(1) else [7])
        monkeypatch.setattr(parts, "check_controller", lambda *_: None)

    def has_stopped_for(self, seconds):
        return self.stopping_since is not None and self.seconds - self.stopping_since >= seconds

    def sleep(self, seconds):
        content = self.manifest.read_text() if self.manifest.exists() else None
        self.seen.append((content, not self.has_stopped_for(2.5)))
        if content != "old" and self.stopping_since is None:
            self.stopping_since = self.seconds
        self.seconds += seconds
        if self.has_stopped_for(2) and self.folder.exists():
            self.folder.rename(self.folder.with_name("deleted"))


@pytest.mark.parametrize(("manifest", "expected"), [(b"new", [(None, True), ("new", False)]), (b"old", [])])
def test_the_new_manifest_follows_the_end_of_the_old_pod(tmp_path, monkeypatch, manifest, expected):
    context = only_master(tmp_path)
    kubelet = Kubelet(context, monkeypatch)
    monkeypatch.setattr(phases, "render_manifest", lambda *_: manifest)
    assert parts.apply(context, PART, testing=True) is None
    assert [state for state, _ in itertools.groupby(kubelet.seen)] == expected


def test_an_error_while_the_old_pod_stops_leaves_a_manifest(tmp_path, monkeypatch):
    context = only_master(tmp_path)
    kubelet = Kubelet(context, monkeypatch)
    monkeypatch.setattr(phases, "render_manifest", lambda *_: b"new")
    monkeypatch.setattr(parts, "wait_until", lambda *_: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        parts.apply(context, PART, testing=True)
    assert kubelet.manifest.read_text() == "new"


@pytest.mark.parametrize(
    ("is_ready", "document", "expected"),
    [
        (lambda seconds: seconds == 0, "{}", "not ready"),
        (lambda seconds: not 0 < seconds < 200, "{}", None),
        (lambda _: False, "{}", None),
        (lambda seconds: seconds == 0, '{"delayCacheUntilActive": true}', None),
    ],
    ids=["never again", "after reading a large cluster", "not before either", "only as the leader"],
)
def test_a_scheduler_that_was_ready_must_become_ready_again(tmp_path, monkeypatch, is_ready, document, expected):
    context = only_master(tmp_path)
    context.configuration = Configuration(components={PART: Component(files={document_name("config"): document})})
    kubelet = Kubelet(context, monkeypatch)

    def check(_, path="/healthz"):
        return None if path == "/healthz" or is_ready(kubelet.seconds) else "not ready"

    monkeypatch.setattr(phases, "render_manifest", lambda *_: b"new")
    monkeypatch.setattr(parts, "check_controller", check)
    assert parts.apply(context, PART, testing=True) == expected


@pytest.mark.parametrize(
    ("holders", "retry_period", "is_rejected"),
    [
        ({0: "other", 1: ""}, "2s", True),
        ({0: "other", 1: "", 30: "other"}, "2s", True),
        ({0: "other", 1: "", 15: socket.gethostname()}, "2s", False),
        ({0: "other", 1: "", 28: socket.gethostname()}, "12s", False),
        ({0: "other"}, "2s", False),
        ({0: ""}, "2s", False),
        ({0: "other", 1: None}, "2s", False),
    ],
    ids=["vacant", "taken back", "taken", "taken slowly", "kept", "vacant before", "unreadable"],
)
def test_a_controller_manager_must_take_a_vacant_lease(tmp_path, monkeypatch, holders, retry_period, is_rejected):
    """`holders` maps a second to the Lease's holder from then on. None stands for an API server that is down."""
    context, part = only_master(tmp_path), Part.CONTROLLER_MANAGER
    flags = {"leader-elect-retry-period": (retry_period,)}
    context.configuration = Configuration(components={part: Component(flags=flags)})
    kubelet = Kubelet(context, monkeypatch, part)

    def read(_):
        if (name := holders[max(second for second in holders if second <= kubelet.seconds)]) is None:
            raise ReadError("connection refused")
        return {"spec": {"holderIdentity": name and f"{name}_1"}}

    monkeypatch.setattr(phases, "render_manifest", lambda *_: b"new")
    monkeypatch.setattr(parts, "release_lease", lambda _: "")
    monkeypatch.setattr(leadership, "local_kubectl", lambda _: SimpleNamespace(read=read, patch=lambda *_: None))
    expected = "it did not become the leader, although none existed for 20 s" if is_rejected else None
    assert parts.apply(context, part, testing=True) == expected
