"""Check that the host's kernel can enforce NetworkPolicies."""

import platform
from pathlib import Path

from kube_ha.local.workstation_check import facts, problems
from kube_ha.toolchain.tools import store, versions
from kube_ha.toolchain.tools.add_ons import POLICY_MODULES, SUBSTITUTE_POLICY_MODULES
from kube_ha.toolchain.tools.install import is_substitute


def kernel_problem(root: Path = Path("/")) -> str:
    """Return why the installed kube-network-policies would enforce nothing on this host, or an empty string."""
    tool = versions.tool("kube-network-policies")
    if (receipt := store.read_receipt(tool)) is None:
        return ""
    needed = SUBSTITUTE_POLICY_MODULES if is_substitute(tool, receipt) else POLICY_MODULES
    host = facts.Facts(architecture=platform.machine(), distributions=facts.distributions(), kernel=platform.release())
    if not (missing := facts.missing_modules(host.kernel, root, needed)):
        return ""
    return (
        f"NetworkPolicies would have no effect, because kernel {host.kernel} lacks these modules: {', '.join(missing)}."
        f" Set `kube-ha:networkPolicies: false`, or get the modules: {problems.kernel_fix(host)}"
    )
