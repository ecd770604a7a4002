"""Create the keys that encrypt the recovery keys and the bucket's credentials in the hosts' store."""

import pulumi
import pulumi_random as random

from kube_ha.components.deployed import Deployed
from kube_ha.components.pki import Pki
from kube_ha.control_plane.exposed_keys import RANDOM_BYTES
from kube_ha.node.hosts.release import OLDER_WRAPPING_KEYS, WRAPPING_KEY
from kube_ha.node.keys.encryption import KEY_BYTES
from kube_ha.settings.authorities import FIRST


def has_exposed_key(name: str, deployed: Deployed) -> bool:
    return f"{name}-{WRAPPING_KEY}" in deployed.of_type(RANDOM_BYTES)


class WrappingKeys:
    """One wrapping key for each generation of the setting `keys`. Earlier releases had one key for all generations."""

    def __init__(self, pki: Pki, deployed: Deployed, opts: pulumi.ResourceOptions) -> None:
        keys: dict[int, pulumi.Output[str]] = {}
        if has_exposed_key(pki.name, deployed):
            exposed = random.RandomBytes(f"{pki.name}-{WRAPPING_KEY}", length=KEY_BYTES, opts=opts).base64
            keys = dict.fromkeys(range(FIRST, pki.first_unexposed), exposed)
        for number in range(FIRST + len(keys), max(pki.keys.trusted) + 1):
            keys[number] = pki.symmetric_key(WRAPPING_KEY, number)
        self.shared = keys[pki.keys.signing]
        """A key that the hosts have both before and after this update."""
        # Recovery keys contain the next encryption key from the first step on, so the newest key must wrap them.
        newest, *older = reversed(keys.values())
        self.secrets = {WRAPPING_KEY: newest}
        if older:
            self.secrets[OLDER_WRAPPING_KEYS] = pulumi.Output.all(*older).apply(" ".join)
