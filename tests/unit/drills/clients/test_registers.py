"""Tests of removing the objects that a drill wrote."""

from unittest.mock import Mock

from kube_ha.drills.clients import registers
from kube_ha.node.kubernetes.api.errors import ApiError


def test_deletion_is_retried_after_an_etcd_timeout() -> None:
    api = Mock()
    api.call.side_effect = [ApiError("etcdserver: request timed out", 500), *[{}] * len(registers.PARTS)]
    registers.clear(api)
    assert len(api.call.call_args_list) == len(registers.PARTS) + 1
