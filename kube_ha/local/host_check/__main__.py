"""Check this host for the stack named in the STACK variable. The Makefile runs this before it downloads anything."""

import os
import sys
from collections.abc import Iterator
from importlib.util import find_spec

from kube_ha.commands import STACK
from kube_ha.local.host_check import problems, report
from kube_ha.places import project
from kube_ha.toolchain import python_environment


def of_python() -> Iterator[problems.Problem]:
    # Debian and Ubuntu package this part of the standard library separately.
    if find_spec("ensurepip") is None and not python_environment.is_usable(project() / ".venv"):
        yield problems.Problem("Python cannot create virtual environments", python_environment.INSTALL_VENV)


if __name__ == "__main__":
    (stack,) = STACK.words(os.environ)
    is_local = "local" in problems.value(report.stack_file(stack), "cloud")
    sys.exit(int(is_local and not report.passes(stack, of_python())))
