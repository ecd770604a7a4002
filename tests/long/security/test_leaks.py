"""No secret of a cloud stack is readable in its state or in Pulumi's output. tests/e2e has the other platforms."""

import pytest

from tests.support import leaks
from tests.support.emulation.artifacts import made
from tests.support.emulation.strict import strict_engine

__all__ = ["made"]


@pytest.mark.timeout(1500)
@pytest.mark.parametrize("stack", ["prod-aws", "prod-eks", "prod-aks", "prod-gke"])
def test_no_secret_is_readable(stack, tmp_path, request):
    if stack == "prod-aws":
        request.getfixturevalue("made")
    with strict_engine(tmp_path, stack) as engine:
        outputs = []

        def operate(*words):
            outcome = engine.operate(*words, "--diff")
            assert outcome.ok, outcome.output[-8000:]
            outputs.extend([outcome.output, *engine.last_events])

        operate("up", "--skip-preview")
        operate("refresh", "--skip-preview")
        engine.read("state", "unprotect", "--all", "--yes")
        outputs += [engine.read(*command) for command in (*leaks.SHOWING, ("destroy", "--preview-only", "--diff"))]
        assert leaks.find(leaks.stack_secrets(engine.read), engine.project.state, outputs) == {}
