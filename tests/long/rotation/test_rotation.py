"""Rotate the CAs of three control plane nodes while a client writes. No write is lost."""

import pytest

from tests.support.machines.steady_writer import writing

pytestmark = pytest.mark.timeout(1800)


def test_every_ca_is_rotated_while_a_client_writes(stack):
    with writing(stack) as writer:
        for _ in range(3):
            print(stack.make("rotate-authorities", "YES=1", timeout=1200).output)
            stack.wait_for_redundancy()
            # The kubeconfig from before this step still works.
            writer.await_service()
            writer.use_kubeconfig(stack.kubeconfig)
