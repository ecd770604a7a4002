"""The requests that the workstation sends to a host through SSH.

Each line of standard input is a JSON object with the name of a method of `Control` and its arguments. Each response is
one line of standard output. Secrets therefore never appear on a command line.
"""

import json
import sys
import tempfile
from base64 import b64decode, b64encode
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict
from functools import cached_property
from pathlib import Path
from typing import IO, Any, Final

from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.files import write
from kube_ha.node.base.step import Paths, StepError
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.healing.agent_status import fetch_status
from kube_ha.node.hosts import faults, layout, patching, probes, rewrapping, switch, units
from kube_ha.node.hosts.adapter import Hosts
from kube_ha.node.hosts.commands import interface_with, node_changes, run
from kube_ha.node.hosts.release import Bucket, Release, Roster
from kube_ha.node.hosts.store.keeper import list_members
from kube_ha.node.hosts.store.member import MemberFolder
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG
from kube_ha.node.workers import specification

GREETING: Final = "kube-ha control 1"
"""First line of the output. The workstation skips earlier lines, such as those from a login script."""
CHUNK_BYTES: Final = 8 * 2**20


class Control:
    """Bytes are encoded in base64. Large content passes through one temporary file, in chunks."""

    def __init__(self, release: Release) -> None:
        self._release = release
        self._sockets = ExitStack()
        self._member = MemberFolder(layout.STORE, release.address)
        layout.STATE.mkdir(exist_ok=True)

    @cached_property
    def _cloud(self) -> Hosts:
        return Hosts(self._release)

    @cached_property
    def _file(self) -> IO[bytes]:
        return tempfile.NamedTemporaryFile(dir=layout.STATE, prefix=".transfer-")

    def status(self) -> dict[str, Any]:
        agent = fetch_status("127.0.0.1", timeout=3)
        return {
            "release": layout.CURRENT.resolve().name if layout.CURRENT.exists() else "",
            "switching": layout.NEXT.exists(),
            "agent": agent and asdict(agent),
            "joined": Path(specification.CERTIFICATE).exists(),
            "has_etcd_data": any(Paths().etcd_volume.glob("*/member/wal/*.wal")),
            "boot_id": patching.boot_id(),
            "reboot_reason": patching.reboot_reason(patching.booted_at()),
        }

    def holds_virtual_address(self) -> bool:
        """Return whether the virtual address is on this host's interface. The other hosts keep it on `lo`."""
        if not (self._release.machine and (balancing := self._release.machine.balancing)):
            return False
        addresses = {entry.get("local") for entry in interface_with(self._release.address)["addr_info"]}
        return balancing.virtual_address.partition("/")[0] in addresses

    def set_roster(self, roster: str) -> None:
        write(layout.ROSTER, Roster.model_validate_json(roster).encode(), mode=0o644)

    def switch(self) -> None:
        switch.request(self._release.id)

    def stop(self) -> None:
        units.stop_all()

    def kubectl(self, arguments: Sequence[str], timeout: float, stdin: str = "") -> str:
        server = f"--server=https://{self._release.address}:{API_PORT}"
        return run("kubectl", f"--kubeconfig=/{KUBECONFIG}", server, *arguments, stdin=stdin, timeout=timeout)

    def give_worker(self, key: str, content: str) -> None:
        """Store a worker's copy of a store object."""
        write(layout.WORKER_OBJECTS / key, b64decode(content))

    def node_changes(self) -> list[list[str]]:
        """Return the kubectl commands that give a worker's Node the labels and taints of the latest release.

        A kubelet sets them only when it creates its Node.
        """
        old, new = Release.read(layout.CURRENT).worker if layout.CURRENT.exists() else None, self._release.worker
        return node_changes(self._release.name, old, new) if old and new else []

    # -- checks before the first start

    def check_runc(self) -> None:
        """Start runc, which is the only program that can depend on the host's libraries."""
        for file in (layout.FILES / file.sha256 for file in self._release.files if file.name == "runc"):
            file.chmod(0o755)
            try:
                run(file, "--version")
            except StepError as error:
                raise StepError(
                    f"runc does not start: {error}. Upgrade the operating system, or use the official runc"
                ) from None

    def sync_milliseconds(self) -> float:
        volume = Paths().etcd_volume
        return probes.sync_milliseconds(volume if volume.is_dir() else layout.STATE)

    def listen(self, ports: Sequence[probes.Port]) -> None:
        self._sockets.close()
        probes.listen(ports, self._sockets)

    def blocked_ports(self, ports: Sequence[probes.Port]) -> list[probes.Port]:
        with ThreadPoolExecutor(64) as pool:
            blocked = pool.map(lambda port: probes.is_blocked(port, self._release.address), ports)
        return [port for port, is_blocked in zip(ports, blocked, strict=True) if is_blocked]

    def check_bucket(self, bucket: str, locked: bool) -> None:
        from kube_ha.node.hosts.s3 import S3Bucket  # noqa: PLC0415 - slow to import

        S3Bucket(Bucket.model_validate_json(bucket)).check(self._release.uid, locked=locked)

    # -- patches and drills

    def start_patch(self, run_id: str, command: str) -> None:
        patching.start(run_id, command)

    def patch_state(self, run_id: str) -> dict[str, Any]:
        return patching.state(run_id)

    def reboot(self) -> None:
        patching.reboot(self._release.role)

    def reset_host(self) -> str:
        """Return the ID of the boot that is about to end."""
        faults.reset(self._release)
        return patching.boot_id()

    def can_cut(self) -> bool:
        return faults.can_cut()

    def cut(self, how: str) -> None:
        faults.cut(self._release, how)

    def send_signal(self, program: str, name: str) -> None:
        faults.send_signal(program, name)

    def end_faults(self) -> None:
        faults.end()

    def execute(self, command: Sequence[str], timeout: float) -> str:
        return run(*command, timeout=timeout)

    # -- objects

    def get(self, key: str) -> tuple[str, str]:
        content, etag = self._cloud.get(key)
        return b64encode(content).decode(), etag

    def put(self, key: str, content: str, **conditions: Any) -> str:
        return self._cloud.put(key, b64decode(content), **conditions)

    def delete(self, key: str) -> None:
        self._cloud.delete(key)

    def list_objects(self, prefix: str) -> list[dict[str, Any]]:
        return [asdict(entry) for entry in self._cloud.list(prefix)]

    def download(self, key: str) -> None:
        self._cloud.download(key, self._file.name)

    def upload(self, key: str) -> None:
        self._cloud.upload(key, self._file.name)

    def read_chunk(self, offset: int) -> str:
        with Path(self._file.name).open("rb") as file:
            file.seek(offset)
            return b64encode(file.read(CHUNK_BYTES)).decode()

    def write_chunk(self, offset: int, content: str) -> None:
        self._file.seek(offset)
        self._file.write(b64decode(content))
        self._file.truncate()
        self._file.flush()

    def unwrap(self, content: str) -> str:
        return b64encode(self._cloud.unwrap(b64decode(content))).decode()

    def rewrap(self) -> None:
        """Call this only after all hosts are updated. It does nothing in the middle of a rotation."""
        if self._release.machine and len(self._release.machine.keys.trusted) == 1:
            rewrapping.rewrap(self._cloud)

    # -- the store's members

    def store_members(self) -> list[dict[str, Any]]:
        return [asdict(member) for member in list_members(self._cloud.store)]

    def known_voters(self) -> list[str] | None:
        return self._member.voters()

    def stop_store(self) -> int | None:
        """Stop the store's service. If the host has data, copy it to the temporary file, and return its revision."""
        run("systemctl", "stop", layout.STORE_UNIT, check=False)
        if self._member.voters() is None:
            return None
        Path(self._file.name).write_bytes(self._member.database.read_bytes())
        status = run(layout.STORE_ETCDUTL, "snapshot", "status", self._file.name, "--write-out=json", check=False)
        return int(json.loads(status)["revision"]) if status else None

    def start_store(self) -> None:
        run("systemctl", "start", layout.STORE_UNIT, check=False)

    def found_store(self, token: str, members: Sequence[str], from_file: bool) -> None:
        """Replace this host's member with a founding member of a new store. The caller has stopped the service."""
        etcdutl = next(
            layout.FILES / file.sha256 for file in self._release.files if file.path == str(layout.STORE_ETCDUTL)
        )
        etcdutl.chmod(0o755)
        self._member.found(token, members, (etcdutl, Path(self._file.name)) if from_file else None)


def serve(release: Release) -> None:
    control = Control(release)
    print(f"\n{GREETING}", flush=True)
    for line in sys.stdin:
        request = json.loads(line)
        try:
            response = {"result": getattr(control, request["method"])(**request["arguments"])}
        except (CloudError, StepError, OSError) as error:
            response = {"error": str(error), "kind": type(error).__name__}
        print(json.dumps(response), flush=True)
