"""Encrypt the stored recovery keys with the current wrapping key, at the end of a key rotation."""

from dataclasses import replace

from kube_ha.node.backup import sealing
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base.cloud import AccessDeniedError
from kube_ha.node.hosts.adapter import Hosts
from kube_ha.node.hosts.release import WRAPPING_KEY


def rewrap(cloud: Hosts) -> None:
    """Keep each object's time and lock, because readers take the newest object. An interrupted call can be repeated."""

    def is_current(key: str) -> bool:
        try:
            sealing.unseal(cloud.get(key)[0], cloud.secret(WRAPPING_KEY).decode())
        except AccessDeniedError:
            return False
        return True

    stored = {key: entry for key, entry in cloud.store.scan(SnapshotKeys(cloud.release.uid).recovery) if entry.modified}
    keys = sorted(stored, key=lambda key: stored[key].modified, reverse=True)
    # Each attempt costs a run of scrypt. The oldest object is rewritten last, so it shows that the others are done.
    if all(map(is_current, {*keys[:1], *keys[-1:]})):
        return
    for key in keys:
        content, times = cloud.get(key)[0], stored[key]
        try:
            content = cloud.wrap(cloud.unwrap(content))
        except AccessDeniedError:
            # The object is from a rotation that was undone, so it must not remain the newest.
            times = replace(times, modified=0.0)
        cloud.store.rewrite(key, content, times)
