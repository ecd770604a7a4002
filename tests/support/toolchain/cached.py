"""Slow builds that the tests keep in the cache."""

import shutil

from kube_ha.toolchain import cache


def built_once(path, build):
    """Return the cache's folder `path`, after `build` has created it. An interrupted build is never reused."""
    folder = cache.root() / path
    if not folder.exists():
        partial = folder.with_name(f".{folder.name}.partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.parent.mkdir(parents=True, exist_ok=True)
        build(partial)
        partial.rename(folder)
    return folder
