"""Upload a release to a host, or remove kube-ha from a host. An upload does not affect the running release."""

import os
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Final

from kube_ha.hosts import compression, facts, receiver
from kube_ha.hosts.ssh import HostError, Ssh
from kube_ha.node.base.files import sha256_of
from kube_ha.node.base.scripts import with_variables
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.release import Release

CLAIM: Final = Path(__file__).with_name("claim.sh")
RESET: Final = Path(__file__).with_name("reset.sh")
EXTRACT: Final = Path(__file__).with_name("extract.sh")
UNPACK: Final = Path(__file__).with_name("unpack.sh")
RUN: Final = Path(__file__).with_name("run.sh")

RECEIVE: Final = (
    'cd "$1" && gzip -dc | cat > "$2.part" && sync "$2.part"'
    ' || { rm -f "$2.part"; echo "the upload of $3 is incomplete" >&2; exit 1; };'
    ' if [ "$(sha256sum < "$2.part")" = "$2  -" ]; then mv "$2.part" "$2";'
    f' else rm "$2.part"; echo {receiver.DAMAGED} "$2"; fi'
)
"""Script that stores a gzip file from standard input under its content's SHA-256. It receives the archive with Python,
and `receiver.py` receives all other files. It is one line, for login shells such as csh. With `cat`, a failed write is
an error, while a failure of gzip counts as a damaged file.
"""
PIECE_BYTES: Final = 2**20


def owner(release: Release) -> str:
    return " ".join(filter(None, (release.uid, release.name, release.address, release.role, release.etcd_device)))


def here_document(text: str) -> str:
    """Return a shell command that prints `text` unchanged."""
    return f"cat <<'END_OF_KUBE_HA_FILE'\n{text.rstrip()}\nEND_OF_KUBE_HA_FILE\n"


def checksum_of(file: Path) -> str:
    """Return a file's SHA-256. This is a released name."""
    return sha256_of(file)


def install(ssh: Ssh, release: Release, sources: Mapping[str, str], progress: Callable[[str], None]) -> None:
    """Upload the files that the host lacks. `sources` maps each SHA-256 to a file on the workstation."""
    claim = f"write_reset_script() {{\n{here_document(RESET.read_text())}}}\n{CLAIM.read_text()}"
    present = ssh.script(claim, owner(release), *facts.PATHS).split()
    missing = {checksum: Path(sources[checksum]) for checksum in sorted(release.checksums - set(present))}
    if missing:
        upload(ssh, missing, release.archives.userland, progress)
    ssh.script(unpack_script(release))


def upload(ssh: Ssh, files: Mapping[str, Path], userland: str, progress: Callable[[str], None]) -> None:
    """Send files by their SHA-256. Each file is compressed while the earlier files travel."""
    others = [checksum for checksum in files if checksum != userland]
    sizes = {checksum: file.stat().st_size for checksum, file in files.items()}
    compressed: dict[str, Future[Path]] = {}
    sent = 0.0

    def read(checksums: list[str], prefix: bytes = b"") -> Iterator[bytes]:
        nonlocal sent
        yield prefix
        for checksum in checksums:
            path = compressed[checksum].result()
            ratio = sizes[checksum] / max(path.stat().st_size, 1)
            with path.open("rb") as file:
                while piece := file.read(PIECE_BYTES):
                    progress(f"uploading, {int(sent * 5 / max(sum(sizes.values()), 1)) * 20} % done")
                    sent += len(piece) * ratio
                    yield piece

    def check(output: str) -> None:
        for checksum in (checksum for checksum in files if f"{receiver.DAMAGED} {checksum}" in output):
            compression.discard(checksum)
            raise HostError(
                f"{ssh.target.name}: {files[checksum].name} arrived incomplete or with another SHA-256, and was not"
                " installed. To compress and send it again, run `pulumi up`"
            )

    pool = ThreadPoolExecutor(os.cpu_count())
    try:
        for checksum in sorted(files, key=lambda checksum: checksum != userland):
            encode = compression.gzip if checksum == userland else compression.blocks
            compressed[checksum] = pool.submit(compression.compress, files[checksum], checksum, encode)
        if userland in files:
            arguments = (layout.FILES, userland, files[userland].name)
            check(ssh.run("sh", "-c", RECEIVE, "sh", *arguments, stdin=read([userland])))
        python = layout.UNPACKED / userland / "bin/python3"
        ssh.script(f"{extract_script(userland)}{start_test(python)}")
        program = Path(receiver.__file__).read_bytes()
        start = f"import sys; exec(sys.stdin.buffer.read({len(program)}))"
        check(ssh.run(python, "-I", "-S", "-c", start, layout.FILES, *others, stdin=read(others, program)))
    finally:
        pool.shutdown(cancel_futures=True)


def start_test(python: Path) -> str:
    return f"""\
if ! output=$({python} -I -S -c '' 2>&1); then
  echo "kube-ha's programs do not start on this host: $output" >&2
  exit 1
fi
"""


def extract_script(*archives: str) -> str:
    """Return a script that unpacks each uploaded archive, unless the archive is unpacked already."""
    return with_variables(EXTRACT, archives=" ".join(archives), files=layout.FILES, unpacked=layout.UNPACKED)


def unpack_script(release: Release) -> str:
    archives, folder = release.archives, layout.RELEASES / release.id
    unpacked = {name: layout.UNPACKED / checksum for name, checksum in archives.model_dump().items()}
    run = with_variables(RUN, release=folder, program=unpacked.pop("agent"), **unpacked)
    folders = {"home": layout.HOME, "releases": layout.RELEASES, "release": folder, "latest": layout.LATEST}
    unpack = with_variables(
        UNPACK, document=release.encode().decode().rstrip(), run=run, program=archives.agent, **folders
    )
    return extract_script(*archives.model_dump().values()) + unpack


def is_installed(ssh: Ssh, release: Release) -> bool:
    """Return whether the host has the release with all its files. A reinstalled host does not."""
    paths = [layout.RELEASES / release.id / "run", *(layout.FILES / checksum for checksum in release.checksums)]
    test = 'for path; do [ -e "$path" ] || exit 0; done; echo installed'
    return "installed" in ssh.script(test, *paths).split()


def uninstall(ssh: Ssh, release: Release) -> None:
    """Remove kube-ha, unless the host now belongs to another cluster or has been installed under another name."""
    ssh.script(f'if [ "$(cat {layout.OWNER} 2>/dev/null)" = "$1" ]; then {layout.RESET}; fi', owner(release))
