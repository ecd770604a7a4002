"""Which containers of kube-network-policies need a restart. The log lines are from version 0.8.0."""

import pytest

from kube_ha.node.addons import network_policies
from kube_ha.node.network import policy_controller

WAITING = 'stderr F I0105 14:28:33.011157 1 controller.go:381] "Waiting for informer caches to sync"\n'
STOPPED = WAITING + (
    'stderr F I0105 14:28:43.326752 1 controller.go:516] "could not open nfqueue socket"'
    ' error="netlink validate: mismatched sequence in netlink reply"\n'
    'stderr F I0105 14:28:43.351201 1 controller.go:517] "Shutting down controller" name="kube-network-policies"\n'
)
OWN_QUEUE = "  100      1     0 2   128     0     0        0  1\n"
OTHER_QUEUE = " 1001    100     0 2   128     0     0        0  1\n"
ID = "0123abcd" * 8


def add_log(root, text, daemon_set=network_policies.NAME, container_id=ID):
    (container,) = network_policies.daemon_set()["spec"]["template"]["spec"]["containers"]
    link = root / f"var/log/containers/{daemon_set}-xkw8x_kube-system_{container['name']}-{container_id}.log"
    link.parent.mkdir(parents=True, exist_ok=True)
    link.symlink_to(root / container_id)
    if text is not None:
        link.write_text(text)


def stopped(root, queues):
    if queues is not None:
        (root / "proc/net/netfilter").mkdir(parents=True)
        (root / "proc/net/netfilter/nfnetlink_queue").write_text(queues)
    return list(policy_controller.stopped_containers(root))


@pytest.mark.parametrize("queues", ["", OTHER_QUEUE])
def test_only_the_stopped_container_of_the_add_on_is_found(queues, tmp_path):
    add_log(tmp_path, STOPPED)
    add_log(tmp_path, WAITING, container_id="1" * 64)
    add_log(tmp_path, None, container_id="2" * 64)
    add_log(tmp_path, STOPPED, daemon_set="kube-network-policies", container_id="3" * 64)
    assert stopped(tmp_path, queues) == [ID]


@pytest.mark.parametrize("queues", [OWN_QUEUE, None], ids=["the queue is in use", "the kernel has no queues"])
def test_a_container_is_left_alone_if_a_restart_cannot_help(queues, tmp_path):
    add_log(tmp_path, STOPPED)
    assert stopped(tmp_path, queues) == []
