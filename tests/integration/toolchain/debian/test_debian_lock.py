import shutil

import pytest

from kube_ha.toolchain.debian import debian_lock
from kube_ha.toolchain.tools.install_method import InstallMethodError
from tests.support.toolchain import servers


@pytest.mark.skipif(shutil.which("apt-get") is None, reason="needs apt")
def test_unreachable_mirror_is_named_instead_of_missing_packages(tmp_path, monkeypatch):
    config = tmp_path / "apt.conf"
    config.write_text(f'Dir::State::Lists "{tmp_path}";\nAcquire::Retries "0";\n')
    monkeypatch.setenv("APT_CONFIG", str(config))
    with servers.Site() as unreachable:
        monkeypatch.setattr(debian_lock, "sources", lambda suite: f"deb {unreachable.url}/debian {suite} main\n")
        with pytest.raises(InstallMethodError, match=f"can reach its Debian mirror.*{unreachable.url}"):
            debian_lock.resolve_latest("amd64")
