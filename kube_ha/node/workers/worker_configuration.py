"""A worker's side of a rollout: apply the configuration that a control plane node requests on the worker's Node."""

import json
import os
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from kube_ha.node.kubernetes import host_configuration
from kube_ha.node.kubernetes.host_configuration import (
    DEFAULT,
    DESIRED,
    DROP_INS,
    ERROR,
    KUBELET_HEADER,
    LABEL,
    REQUEST,
    STATE,
    WORKING,
    read_json,
    sync,
    write,
)
from kube_ha.node.program.installed import Installed
from kube_ha.node.workers.specification import Worker

FIRST_PROGRAM: Final = f"{STATE}/first-program.json"
"""File with the name of the first program that worked here. A configuration that names no program means this one."""
MIXED: Final = "mixed"
"""Label of a worker that runs another program than its configuration names. It makes an agent send a request."""


class WorkerConfiguration:
    """A worker's working configuration, and the steps that change it."""

    def __init__(
        self,
        worker: Worker,
        program: Installed,
        root: Path = Path("/"),
        restart: Callable[[str], str | None] = host_configuration.restart,
    ) -> None:
        self._worker, self._program, self._root, self._restart = worker, program, root, restart
        self._working, self._trial = root / STATE / "working.json", root / STATE / "trial.json"

    @property
    def working(self) -> dict[str, Any]:
        return dict(read_json(self._working, {"digest": DEFAULT, "files": {}}))

    @property
    def label(self) -> str:
        working, running = self.working, self._program.running
        # A host keeps its disk when a new release brings another program.
        has_new_release = self._worker.platform.updates_in_place and running == self._program_of({})
        return str(working["digest"]) if has_new_release or self._program_of(working) == running else MIXED

    def download(self, key: str) -> dict[str, Any] | None:
        """Return this group's part of a configuration in the bucket, or None if it cannot be read."""
        with tempfile.TemporaryDirectory() as folder:
            if self._worker.fetch(key, file := Path(folder, "download")) is not None:
                return None
            document = json.loads(file.read_bytes())
        files = {**document["files"], **document["groups"].get(self._worker.group, {})}
        return {"digest": document["digest"], "files": files, "program": document.get("program", "")}

    def boot(self) -> None:
        """Write the working configuration, before containerd starts."""
        # If the download fails, the label shows the default digest, and a control plane node asks for an update.
        if not self._working.is_file() and (working := self.download(WORKING)):
            write(self._working, json.dumps(working))
        reserved = host_configuration.reserved(host_configuration.machine_memory_mib(self._root), os.cpu_count() or 1)
        reservation = json.dumps({**KUBELET_HEADER, "kubeReserved": reserved})
        write(self._root / DROP_INS.lstrip("/") / "10-reserved.conf", reservation)
        if self._worker.platform.has_ecr:
            host_configuration.enable_ecr(self._root)
        sync(self._root, self.working["files"])
        host_configuration.forget_old_policies(self._root)
        self._trial.unlink(missing_ok=True)

    def resume(self) -> None:
        """Prepare for requests after a start of the program."""
        if not (first := self._root / FIRST_PROGRAM).is_file():
            write(first, json.dumps(self._program.running))
        self.roll_back()

    def roll_back(self) -> None:
        """Return to the working configuration if a change has started and has not succeeded."""
        if self._trial.is_file():
            sync(self._root, self.working["files"])
            for program in read_json(self._trial, ()):
                self._restart(program)
            self._trial.unlink()

    def apply(self, new: dict[str, Any]) -> str | None:
        """Switch to a new configuration's files. If a program fails, switch back and return the program's error."""
        programs = host_configuration.affected_programs(self.working["files"], new["files"])
        write(self._trial, json.dumps(programs))
        sync(self._root, new["files"])
        for program in programs:
            if (error := self._restart(program)) is not None:
                self.roll_back()
                return f"{program}: {error}"
        write(self._working, json.dumps(new))
        self._trial.unlink()
        return None

    def respond(self, metadata: Mapping[str, Any]) -> dict[str, Any] | None:
        """Carry out the request in the metadata of this worker's Node. Return a patch for the metadata, or None.

        If the request needs another program, that program replaces this process, and then sees the same request.

        Raises:
            OSError, ProgramError: The requested configuration or its program cannot be downloaded.
        """
        annotations = metadata.get("annotations", {})
        request, error = annotations.get(REQUEST, ""), annotations.get(ERROR, "")
        digest = request.partition("/")[0]
        if request and digest != self.label and not error.startswith(f"{request} "):
            if (message := self._switch(request, self._find(digest))) is not None:
                print(f"rejected the configuration {request}: {message}")
                return {"annotations": {ERROR: f"{request} {message}"}}
            print(f"applied the configuration {request}")
        if digest == (label := self.label):
            return {"labels": {LABEL: label}, "annotations": {REQUEST: None, ERROR: None}}
        return None if metadata.get("labels", {}).get(LABEL) == label else {"labels": {LABEL: label}}

    def _switch(self, request: str, new: dict[str, Any]) -> str | None:
        if (wanted := self._program_of(new)) == self._program.running:
            return self.apply(new)
        if (failure := self._program.failure(request)) is None:
            print(f"starting the program {wanted[:12]} for the configuration {request}")
            self._program.start_trial(wanted, request)
        return failure

    def _program_of(self, configuration: Mapping[str, Any]) -> str:
        return str(configuration.get("program") or read_json(self._root / FIRST_PROGRAM, self._program.running))

    def _find(self, digest: str) -> dict[str, Any]:
        if digest == DEFAULT:
            return {"digest": DEFAULT, "files": {}}
        for key in (DESIRED, WORKING):
            if (found := self.download(key)) and found["digest"] == digest:
                return found
        raise OSError(f"cannot download the configuration {digest} from the bucket {self._worker.bucket}")
