"""The launcher and the trial of a new program, with real processes and a folder as the bucket."""

import hashlib
import io
import os
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest

from kube_ha.node.boot import cloud_init
from kube_ha.node.boot.cloud_init import AgentSource
from kube_ha.node.program import WORKER_INDEX, installed, key_of, launcher
from kube_ha.node.program.installed import Installed, ProgramError
from tests.support.machines.clone import REPOSITORY
from tests.support.rendering.machines import MACHINES

PREAMBLE = """\
import os, sys, time
from pathlib import Path
sys.path.append({repository!r})
from kube_ha.node.program import installed
installed.TRIAL_SECONDS = 2
program = installed.Installed(Path({root!r}), Path(__file__).parent.name)
"""


class Machine:
    def __init__(self, root):
        self.root, self.bucket, self.script = root, root / "bucket", root / launcher.SCRIPT.lstrip("/")
        text = launcher.script("main", fetch='cp "$BUCKET/$KEY" "$FILE"', bucket=str(self.bucket), index=WORKER_INDEX)
        for folder in (self.script.parent, root / "run", (self.bucket / WORKER_INDEX).parent):
            folder.mkdir(parents=True)
        self.install(text)

    def install(self, text):
        for path in ("/opt/kube-ha", "/run/"):
            text = text.replace(path, f"{self.root}{path}")
        self.script.write_text(text.replace("python3", sys.executable))
        self.script.chmod(0o755)

    def upload(self, files, name="program.tar"):
        content = io.BytesIO()
        with tarfile.open(fileobj=content, mode="w") as archive:
            for path, text in files.items():
                entry = tarfile.TarInfo(path)
                entry.size = len(text)
                archive.addfile(entry, io.BytesIO(text.encode()))
        digest = hashlib.sha256(content.getvalue()).hexdigest()
        (self.bucket / "artifacts" / digest).mkdir()
        (self.bucket / "artifacts" / digest / name).write_bytes(content.getvalue())
        return digest

    def program(self, code, **files):
        return self.upload(
            {"main.py": PREAMBLE.format(repository=str(REPOSITORY), root=str(self.root)) + code, **files}
        )

    def publish(self, *names):
        (self.bucket / WORKER_INDEX).write_text("".join(f"{name}\n" for name in names))

    def start(self):
        """Start the launcher as systemd would, and return the output."""
        # The links name paths on a machine, and this machine's root is a folder.
        if (link := self.root / installed.WORKING).is_symlink():
            name = link.readlink().name
            link.unlink()
            link.symlink_to(self.root / installed.UNPACKED / name)
        return subprocess.run([self.script], capture_output=True, text=True, check=False, timeout=60).stdout.strip()


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


def test_a_new_machine_starts_the_published_program_with_its_libraries(machine):
    libraries = machine.upload({"library.py": "WORD = 'found'"}, "libraries")
    code = "import library; print(library.WORD, sys.argv[1:])"
    machine.publish(machine.program(code, libraries=f"artifacts/{libraries}/libraries"))
    assert machine.start() == "found ['run']"


def test_released_callers_can_pin_the_agent_in_the_user_data(machine, monkeypatch):
    libraries, name = (
        machine.upload({"library.py": ""}, "libraries"),
        machine.program("import library; print('pinned')"),
    )
    source = AgentSource(
        bundle_key=key_of(name), bundle_sha256=name,
        libraries_key=f"artifacts/{libraries}/libraries", libraries_sha256=libraries,
    )  # fmt: skip
    monkeypatch.setitem(cloud_init.FETCH, "local", f'cp "{machine.bucket}/$KEY" "$FILE"')
    machine.install(cloud_init.bootstrap(MACHINES["balancer"], source).replace(launcher.AGENT, "main"))
    assert machine.start() == "pinned"


def test_libraries_from_the_image_are_not_downloaded(machine):
    (machine.root / "opt/kube-ha/libraries/0a").mkdir(parents=True)
    machine.publish(machine.program("print('started')", libraries="artifacts/0a/libraries"))
    assert machine.start() == "started"


def test_an_archive_with_another_checksum_never_runs_and_can_be_downloaded_again(machine):
    genuine, other = (machine.bucket / key_of(machine.program(f"print({word!r})")) for word in ("genuine", "other"))
    content = genuine.read_bytes()
    machine.publish(genuine.parent.name)
    for wrong in (other.read_bytes(), content[:20]):
        genuine.write_bytes(wrong)
        assert machine.start() == ""
    genuine.write_bytes(content)
    assert machine.start() == "genuine"


def test_a_program_that_has_worked_stays_and_needs_no_bucket(machine):
    machine.publish(machine.program("program.confirm(); print('old')"))
    assert machine.start() == "old"
    machine.publish(machine.program("print('new')"))
    assert machine.start() == "old"
    (machine.bucket / WORKER_INDEX).unlink()
    assert {machine.start() for _ in range(9)} == {"old"}


def test_a_new_machine_falls_back_to_the_previous_program(machine):
    machine.publish(machine.program("print('new'); 1 / 0"), machine.program("print('previous')"))
    assert [machine.start() for _ in range(7)] == [*["new"] * 6, "previous"]


def test_a_working_program_that_keeps_exiting_gives_way_to_the_published_one(machine):
    machine.publish(machine.program("program.confirm(); print('old')"))
    machine.start()
    machine.publish(machine.program("print('repair')"))
    assert [machine.start() for _ in range(3)] == ["old", "old", "repair"]


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("program.confirm(); time.sleep(3); print('new', program.failure('1'))", "new None"),
        ("program.reject('it is bad')", "old kube-ha's new program: it is bad"),
        ("1 / 0", "old kube-ha's new program: it exited or hung"),
        ("time.sleep(30); program.confirm()", "old kube-ha's new program: it exited or hung"),
    ],
    ids=["passes", "rejects", "exits", "hangs"],
)
def test_a_new_program_runs_again_only_if_it_has_passed_its_trial(machine, code, expected):
    new = machine.program(code)
    old = f"program.confirm(); program.last_trial or program.start_trial({new!r}, '1')"
    machine.publish(machine.program(f"{old}; print('old', program.failure('1'))"))
    machine.start()
    assert machine.start().startswith(expected)


@pytest.mark.parametrize("name", ["../../tmp", "", "0" * 64])
def test_only_a_published_program_can_be_tried(machine, name):
    with pytest.raises(ProgramError):
        Installed(machine.root, "a" * 64).start_trial(name, "1")
    assert not Path(machine.root, installed.TRIAL).exists()


def test_only_unchanged_modules_keep_their_bytecode(tmp_path):
    def run(name):
        code = "from kube_ha import same, changed; print(same.WORD, changed.WORD)"
        return subprocess.check_output([sys.executable, "-ES", "-c", code], cwd=tmp_path / name, text=True).split()

    for name in ("old", "new"):
        (tmp_path / name / "kube_ha").mkdir(parents=True)
        for module, word in (("same", "any"), ("changed", name)):
            (file := tmp_path / name / f"kube_ha/{module}.py").write_text(f"WORD = {word!r}")
            # Python compares only the size and the time, and all files of an archive have the same time.
            os.utime(file, (0, 0))
    assert run("old") == ["any", "old"]
    installed.reuse_bytecode(tmp_path / "old", tmp_path / "new")
    assert run("new") == ["any", "new"]
    assert next(tmp_path.glob("new/**/same.*.pyc")).stat().st_nlink == 2
