from types import SimpleNamespace

import pytest

from kube_ha.local.workstation_check import network_policies
from kube_ha.toolchain.tools import store
from kube_ha.toolchain.tools.tool import GoModules

IPTABLES_QUEUE = "NETFILTER_NETLINK_QUEUE NFT_COMPAT NETFILTER_XT_TARGET_NFQUEUE"
NFTABLES_QUEUE = "NETFILTER_NETLINK_QUEUE NFT_QUEUE"


@pytest.mark.parametrize(
    ("source", "options", "missing"),
    [
        ("official image", NFTABLES_QUEUE, ""),
        ("official image", IPTABLES_QUEUE, "nft_queue"),
        (GoModules.source, IPTABLES_QUEUE, ""),
        (GoModules.source, NFTABLES_QUEUE, "nft_compat, xt_NFQUEUE"),
    ],
)
def test_the_kernel_needs_the_modules_of_the_installed_program(tmp_path, monkeypatch, source, options, missing):
    monkeypatch.setattr(store, "read_receipt", lambda _: SimpleNamespace(source=source))
    monkeypatch.setattr("platform.release", lambda: "6.1")
    (tmp_path / "boot").mkdir()
    (tmp_path / "boot/config-6.1").write_text("".join(f"CONFIG_{option}=y\n" for option in options.split()))
    problem = network_policies.kernel_problem(tmp_path)
    assert f"lacks these modules: {missing}. Set" in problem if missing else problem == ""
