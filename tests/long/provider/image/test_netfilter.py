"""Tests that nft works with only the files in the kube-proxy image."""

import os
import shutil
import subprocess

import pytest

from kube_ha.offline.images import plain_images
from kube_ha.toolchain.image import netfilter
from kube_ha.toolchain.image.build import base_debian
from kube_ha.toolchain.image.oci import Link

RULES = "add table ip t; add set ip t s { type inet_proto . inet_service; elements = { tcp . 443, udp . 53 }; }"


@pytest.mark.skipif(os.geteuid() != 0, reason="chroot needs root")
@pytest.mark.parametrize("content", [netfilter.content, plain_images.netfilter_content])
def test_protocols_are_listed_by_name(content, tmp_path):
    for entry in content(base_debian()):
        path = tmp_path / entry.path
        path.parent.mkdir(parents=True, exist_ok=True)
        if isinstance(entry, Link):
            path.symlink_to(entry.target)
        else:
            shutil.copy(entry.source, path)
    script = 'chroot "$1" /usr/sbin/nft "$2" && chroot "$1" /usr/sbin/nft --json list set ip t s'
    listed = subprocess.check_output(["unshare", "--net", "sh", "-c", script, "sh", tmp_path, RULES], text=True)
    assert '["tcp", 443]' in listed
    assert '["udp", 53]' in listed
