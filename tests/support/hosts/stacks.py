"""Settings and mocked resources of stacks on the user's own hosts."""

from functools import cache

from kube_ha.settings.stack import load
from kube_ha.testing import Mocks
from tests.support.program.recorder import build
from tests.support.program.stacks import as_engine_config, program

BUCKET = {"url": "https://s3.example.com/backups", "accessKeyId": "k", "secretAccessKey": "s", "passphrase": "p" * 16}


def host(name, **more):
    return {"name": name, "address": f"192.0.2.{ord(name[0])}", **more}


def config(**changes):
    values = {
        "cloud": "hosts",
        "scenario": "production",
        "hosts": [host(name) for name in "abc"],
        "loadBalancer": {"virtualAddress": "192.0.2.10"},
        **changes,
    }
    return {f"kube-ha:{key}": value for key, value in values.items() if value is not None}


def settings(**changes):
    return load(as_engine_config(config(**changes)))


def register(stack, settings, *, preview=False):
    return build(lambda: program(stack, settings), stack, preview=preview, mocks=Mocks())


@cache
def built(stack):
    return register(stack, None)
