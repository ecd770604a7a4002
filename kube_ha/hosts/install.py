"""Upload a release to a host, or remove kube-ha from a host. An upload does not affect the running release."""

from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Final

from kube_ha.hosts import facts
from kube_ha.hosts.ssh import HostError, Ssh
from kube_ha.node.agent.base.files import sha256_of
from kube_ha.node.boot.worker import PATH
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.release import Release

CLAIM: Final = Path(__file__).with_name("claim.sh")
RESET: Final = Path(__file__).with_name("reset.sh")

RECEIVE: Final = (
    'cd "$1" && cat > "$2.part" && [ "$(wc -c < "$2.part")" = "$3" ] && sync "$2.part" && mv "$2.part" "$2"'
    ' || { rm -f "$2.part"; echo "the upload of $4 is incomplete" >&2; exit 1; }'
)
"""Script that stores standard input under its SHA-256. It is one line, for login shells such as csh.

It checks only the size. The workstation verifies the file, and SSH protects it on the way.
"""


def owner(release: Release) -> str:
    return " ".join(filter(None, (release.uid, release.name, release.address, release.role, release.etcd_device)))


def here_document(text: str) -> str:
    """Return a shell command that prints `text` unchanged."""
    return f"cat <<'END_OF_KUBE_HA_FILE'\n{text.rstrip()}\nEND_OF_KUBE_HA_FILE\n"


@cache
def checksum_of(file: Path) -> str:
    return sha256_of(file)


def install(ssh: Ssh, release: Release, sources: Mapping[str, str], progress: Callable[[str], None]) -> None:
    """Upload the files that the host lacks. `sources` maps each SHA-256 to a file on the workstation."""
    claim = f"write_reset_script() {{\n{here_document(RESET.read_text())}}}\n{CLAIM.read_text()}"
    present = ssh.script(claim, owner(release), *facts.PATHS).split()
    missing = {checksum: Path(sources[checksum]) for checksum in sorted(release.checksums - set(present))}
    total, sent = sum(file.stat().st_size for file in missing.values()), 0
    for checksum, file in missing.items():
        progress(f"uploading {total >> 20} MiB, {sent * 5 // total * 20} % done")
        if checksum_of(file) != checksum:
            raise HostError(f"{file} on this workstation is damaged. Delete it, then run `pulumi up` again")
        with file.open("rb") as content:
            size = file.stat().st_size
            ssh.run("sh", "-c", RECEIVE, "sh", layout.FILES, checksum, size, file.name, stdin=content)
        sent += size
    ssh.script(unpack_script(release))


def unpack_script(release: Release) -> str:
    archives, folder = release.archives, layout.RELEASES / release.id
    run = f"""\
#!/bin/sh
umask 022
export PATH={PATH}
export PYTHONPATH={layout.UNPACKED}/{archives.agent}:{layout.UNPACKED}/{archives.libraries}
exec {layout.UNPACKED}/{archives.userland}/bin/python3 -P -s -u -m kube_ha.node.hosts {folder} "$@"
"""
    return f"""\
set -eu
umask 022
cd {layout.UNPACKED}
for archive in {" ".join(archives.model_dump().values())}; do
  [ ! -d $archive ] || continue
  rm -rf $archive.part
  mkdir $archive.part
  tar --extract --no-same-owner --touch --file {layout.FILES}/$archive --directory $archive.part
  sync --file-system .
  mv -T $archive.part $archive
done
if [ ! -d {folder} ]; then
  umask 077
  rm -rf {layout.HOME}/incoming
  mkdir {layout.HOME}/incoming
  cd {layout.HOME}/incoming
  > release.json {here_document(release.encode().decode())}
  > run {here_document(run)}
  chmod 700 run
  sync release.json run .
  mv -T {layout.HOME}/incoming {folder}
fi
ln -sfnT {folder} {layout.LATEST}
sync {layout.FILES} {layout.UNPACKED} {layout.RELEASES} {layout.HOME}
"""


def is_installed(ssh: Ssh, release: Release) -> bool:
    """Return whether the host has the release with all its files. A reinstalled host does not."""
    paths = [layout.RELEASES / release.id / "run", *(layout.FILES / checksum for checksum in release.checksums)]
    test = 'for path; do [ -e "$path" ] || exit 0; done; echo installed'
    return "installed" in ssh.script(test, *paths).split()


def uninstall(ssh: Ssh, release: Release) -> None:
    """Remove kube-ha, unless the host now belongs to another cluster or has been installed under another name."""
    ssh.script(f'if [ "$(cat {layout.OWNER} 2>/dev/null)" = "$1" ]; then {layout.RESET}; fi', owner(release))
