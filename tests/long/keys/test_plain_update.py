"""Plain `pulumi up` checks and finishes a rotation step, with the real engine on an emulated AWS. No machine boots."""

import json

import pytest

from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.stack_state import outputs_of
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.scenes import scene
from tests.support.emulation.artifacts import made
from tests.support.emulation.plain_updates import log_in, write_program
from tests.support.emulation.previewing import project

__all__ = ["made"]


@pytest.mark.timeout(1500)
def test_a_step_stays_open_and_blocks_the_next_until_the_machine_has_it(made, tmp_path, monkeypatch):
    stack = project(tmp_path, "dev-aws")
    with scene(stack, stack.settings) as stage:
        engine = Engine(stack, stage.environment)
        write_program(engine)
        log_in(engine, monkeypatch)

        def up(signing, *trusted, ok=True):
            engine.configure(
                dict.fromkeys(("authorities", "keys"), json.dumps({"signing": signing, "trusted": trusted}))
            )
            outcome = engine.operate("up", "--skip-preview")
            assert outcome.ok == ok, outcome.output[-8000:]
            return outcome.output

        up(1, 1)
        pki, backups = (outputs_of(engine.resources(), f"kube-ha:{kind}", "") for kind in ("index:Pki", "aws:Backups"))
        record = {"Key": Keys(pki["uid"]).presence("master-1"), "Body": json.dumps({"machine": "master-1"})}
        stage.aws("s3", "put_object", Bucket=backups["bucket"], **record)
        assert "still open: wait for the CA bundle" in up(1, 1, 2)
        assert "has not reached master-1 yet. These machines" in up(2, 1, 2, ok=False)
        assert "CA bundle" not in up(1, 1)
