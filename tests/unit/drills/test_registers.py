"""What a drill wrote is removed, also from a cluster that is still busy."""

from unittest.mock import Mock

from kube_ha.drills import registers
from kube_ha.drills.api import ApiError


def test_a_deletion_that_etcd_answers_late_is_tried_again() -> None:
    api = Mock()
    api.call.side_effect = [ApiError("etcdserver: request timed out", 500), *[{}] * len(registers.PARTS)]
    registers.clear(api)
    assert len(api.call.call_args_list) == len(registers.PARTS) + 1
