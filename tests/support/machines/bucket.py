"""A stack's bucket: what has reached it, and machines that cannot."""

from collections.abc import Iterator
from contextlib import contextmanager

from kube_ha.cli.object_store import LocalStore
from kube_ha.local.provider.bucket_client import BucketClient
from kube_ha.local.provider.client import Client
from kube_ha.node.etcd.changes import Segment
from tests.support.machines.stack import Stack

SILENCE = "table ip bucket { chain out { type filter hook output priority 0; ip daddr 169.254.169.254 drop; }; }"


def uploads(stack: Stack) -> list[tuple[Segment, float]]:
    """Segments of changes, each with the Unix time at which it arrived."""
    listed = LocalStore(BucketClient(Client(), stack.name, stack.name)).list("clusters/")
    return [(found, one.modified) for one in listed if (found := Segment.parse(one.key.rpartition("/changes/")[2]))]


@contextmanager
def out_of_reach(stack: Stack, machine: str) -> Iterator[None]:
    """The machine drops what it would send to its cloud."""
    stack.injector.run(machine, "nft", SILENCE)
    try:
        yield
    finally:
        stack.injector.run(machine, "nft", "delete table ip bucket")
