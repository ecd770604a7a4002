"""`kube-ha verify` does not keep its results back while it cleans up."""

from unittest.mock import Mock

from kube_ha.cli.checks import verify
from kube_ha.node.verify.results import Check, Outcome, Result
from kube_ha.node.verify.target import Target
from kube_ha.operations.checks import applications


def test_the_results_come_before_the_wait_for_the_deletion(monkeypatch, capsys):
    def await_deletion():
        assert "applications work: tested on 1 of 1 nodes" in capsys.readouterr().out
        return ["namespace/stuck"]

    verification = Mock(node_count=1, await_deletion=await_deletion)
    verification.run.return_value = [Result(Check.PODS, "a", Outcome.PASSED)]
    monkeypatch.setattr(applications, "Verification", lambda *_: verification)
    assert verify.test(Mock(), Target(), prints=True).left_behind == ["namespace/stuck"]
