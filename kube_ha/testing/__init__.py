"""Helpers for unit tests of Pulumi programs that use kube-ha. They need no engine, cloud account or downloads.

See docs/components.md.
"""

from kube_ha.testing.mocks import Mocks
from kube_ha.testing.policies import Violation
from kube_ha.testing.resources import Resource
from kube_ha.testing.running import Result, run, run_stack

__all__ = ["Mocks", "Resource", "Result", "Violation", "run", "run_stack"]
