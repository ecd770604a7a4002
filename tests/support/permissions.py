"""Take away a test's access to a folder."""

import os
from contextlib import contextmanager

NOBODY = 65534


@contextmanager
def without_access(folder):
    """Root can open any folder, so the block runs as another user if the tests run as root."""
    user = os.geteuid()
    folder.chmod(0)
    os.seteuid(user or NOBODY)
    try:
        yield
    finally:
        os.seteuid(user)
        folder.chmod(0o700)
