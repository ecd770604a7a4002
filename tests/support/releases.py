"""Put an earlier release into a clone, and later the working tree, as `git checkout` would."""

import shutil
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from kube_ha.bench.checkout import copy_cache
from kube_ha.toolchain import cache
from tests.support.machines.clone import NOT_CLONED, REPOSITORY

PREVIOUS = "41d7be7a"
"""Commit of release 0.3.0."""
KEPT = (".state", ".venv", "stacks")


@contextmanager
def own_cache():
    """Use a copy of the tools' cache, because a release deletes the machine images of other releases."""
    shared = cache.root()
    with tempfile.TemporaryDirectory(dir=shared.parent) as folder, pytest.MonkeyPatch.context() as patch:
        copy_cache(shared, Path(folder, shared.name))
        patch.setenv("UV_CACHE_DIR", str(shared.parent / "uv"))
        patch.setenv("XDG_CACHE_HOME", folder)
        yield


def check_out(clone, commit=None):
    """Replace the clone's code by a commit, or by the working tree. The clone gets its own Python environment."""
    if (clone / ".venv").is_symlink():
        (clone / ".venv").unlink()
    for path in clone.iterdir():
        if path.name not in KEPT and not path.name.startswith("kubeconfig"):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    if commit:
        archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, capture_output=True, check=True).stdout
        subprocess.run(["tar", "--extract", "--directory", clone], input=archive, check=True)
    else:
        ignored = shutil.ignore_patterns(*NOT_CLONED)
        shutil.copytree(REPOSITORY, clone, symlinks=True, ignore=ignored, dirs_exist_ok=True)
