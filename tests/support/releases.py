"""Put an earlier release into a clone, and later the working tree, as `git checkout` would."""

import itertools
import json
import shutil
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from kube_ha.toolchain import cache
from tests.bench.checkout import copy_cache
from tests.support.machines import clone as clones
from tests.support.machines import configuring
from tests.support.machines.clone import NOT_CLONED, REPOSITORY
from tests.support.machines.fixtures import destroyed_afterwards
from tests.support.machines.roles import Role
from tests.support.machines.stack import Stack

COMMITS = {"0.1.0": "64b13f2", "0.2.0": "da19e69", "0.3.0": "41d7be7a", "0.4.0": "9657b062"}
PREVIOUS = COMMITS["0.3.0"]
KEPT = (".state", ".venv", "stacks")
BUILD_SECONDS = 3000
"""Timeout for a release's first `up`, which may build its programs from source."""
CLONE_NUMBERS = itertools.count(1)


@contextmanager
def copied_cache():
    """Copy the tools' cache, and yield the environment variables that select the copy.

    A release needs a copy, because it deletes the machine images of other releases and overwrites their lists of files.
    """
    shared = cache.root()
    with tempfile.TemporaryDirectory(dir=shared.parent) as folder:
        copy_cache(shared, own := Path(folder, shared.name))
        try:
            yield {"UV_CACHE_DIR": str(shared.parent / "uv"), "XDG_CACHE_HOME": folder}
        finally:
            # Keep the programs that a release has installed. Their folders are named for their versions.
            for tool in own.glob("tools/[!.]*"):
                if not tool.name.startswith("pulumi") and not (kept := shared / "tools" / tool.name).exists():
                    tool.rename(kept)


@contextmanager
def own_cache():
    """Use a copy of the tools' cache during the block."""
    with copied_cache() as variables, pytest.MonkeyPatch.context() as patch:
        for name, value in variables.items():
            patch.setenv(name, value)
        yield


@contextmanager
def running(clone, declaration, commit):
    """Yield a local stack that a release has created, in a new clone next to `clone`."""
    own = clone.with_name(f"{commit}-{next(CLONE_NUMBERS)}")
    clones.make(own)
    clones.declare(own, declaration)
    stack = Stack(declaration, own)
    if not declaration.workers:
        # 0.1.0 has no such setting.
        configuring.edit(stack, workers=None)
    with own_cache():
        check_out(own, commit)
        with destroyed_afterwards(stack):
            stack.make("up", timeout=BUILD_SECONDS)
            yield stack


def create_old_environment(clone, commit):
    """Give a release the distribution's Python, as its README and "Roll back" in docs/upgrades.md say."""
    # 0.1.0 needs the `filter` argument of tarfile, which Debian 12's Python 3.11.2 lacks.
    # uv finds or downloads a later patch of Python 3.11.
    python = ">=3.11.4,<3.12" if commit == COMMITS["0.1.0"] else "/usr/bin/python3"
    command = [sys.executable, "-m", "uv", "venv", "--quiet", "--seed", "--clear", "--no-project"]
    subprocess.run([*command, f"--python={python}", clone / ".venv"], cwd=clone, check=True)


def create_data(cluster):
    """Create an encrypted object and an object of a custom type, and return a token that the cluster has signed."""
    cluster.kubectl("create", "secret", "generic", "kept", "--from-literal=word=open")
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    definition = {
        "group": "example.com", "scope": "Namespaced", "names": {"kind": "Order", "plural": "orders"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }  # fmt: skip
    kind = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    cluster.apply({**kind, "metadata": {"name": "orders.example.com"}, "spec": definition})
    cluster.kubectl("wait", "--for=condition=Established", "crd/orders.example.com")
    cluster.apply({"apiVersion": "example.com/v1", "kind": "Order", "metadata": {"name": "kept"}, "data": {"items": 3}})
    return cluster.kubectl("create", "token", "default", "--duration=24h").strip()


def assert_data(cluster, token, prefix=()):
    """Assert that the objects of `create_data` exist, and that its token still authenticates."""
    listed = json.loads(cluster.kubectl("get", "secret/kept", "order/kept", "--output=json"))["items"]
    assert [item["data"] for item in listed] == [{"word": "b3Blbg=="}, {"items": 3}]
    assert Role(cluster, {"token": token}, prefix).refusal("auth", "whoami") == ""


def extract(commit, folder):
    archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, capture_output=True, check=True).stdout
    subprocess.run(["tar", "--extract", "--directory", folder], input=archive, check=True)


def check_out(clone, commit=None):
    """Replace the clone's code by a commit, or by the working tree. The clone gets its own Python environment."""
    if (clone / ".venv").is_symlink():
        (clone / ".venv").unlink()
    for path in clone.iterdir():
        if path.name not in KEPT and not path.name.startswith("kubeconfig"):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    if commit:
        extract(commit, clone)
        create_old_environment(clone, commit)
    else:
        ignored = shutil.ignore_patterns(*NOT_CLONED)
        shutil.copytree(REPOSITORY, clone, symlinks=True, ignore=ignored, dirs_exist_ok=True)
