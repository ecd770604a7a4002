"""Apply the user's settings for containerd and the kubelet, and restore the previous settings if a program fails.

Workers run this file as a program, so it uses only the standard library. Agents import it.

    kube-ha-configure boot     write the working configuration, before containerd starts
    kube-ha-configure watch    apply a new configuration when a control plane node annotates this worker's Node
"""

import http.client
import json
import os
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

Files = Mapping[str, str]
"""Map from absolute paths to file contents."""

PREFIX: Final = "artifacts/configuration/"
DESIRED: Final = f"{PREFIX}desired.json"
WORKING: Final = f"{PREFIX}working.json"
DEFAULT: Final = "default"
"""Digest of the configuration that has no files."""

LABEL: Final = "kube-ha/configuration"
"""Node label with the digest of the configuration that a worker runs."""
REQUEST: Final = "kube-ha/configuration-request"
"""Node annotation `<digest>/<revision>` that asks a worker to apply a configuration."""
ERROR: Final = "kube-ha/configuration-error"
"""Node annotation `<request> <message>` with which a worker rejects a request."""

WORKER_FILE: Final = "/etc/kube-ha/worker.json"
DROP_INS: Final = "/etc/kubernetes/kubelet.conf.d"
KUBELET_SETTINGS: Final = f"{DROP_INS}/50-settings.conf"
KUBELET_ENVIRONMENT: Final = "/etc/kube-ha/kubelet.env"
LOGINS: Final = "/var/lib/kubelet/config.json"
CONTAINERD_ENVIRONMENT: Final = "/etc/kube-ha/containerd.env"
CONTAINERD_SETTINGS: Final = "/etc/containerd/conf.d/50-kube-ha.toml"
REGISTRIES: Final = "/etc/containerd/certs.d"
TRUSTED_CERTIFICATES: Final = "/etc/ssl/certs/kube-ha.pem"
READERS: Final = {
    "containerd": (CONTAINERD_ENVIRONMENT, CONTAINERD_SETTINGS, TRUSTED_CERTIFICATES),
    "kubelet": (KUBELET_SETTINGS, LOGINS),
}
"""Maps each program to the files that it reads only at startup. containerd reads `REGISTRIES` at every pull."""

STATE: Final = "var/lib/kube-ha/configuration"
KUBELET_HEADER: Final = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
CERTIFICATE: Final = "/var/lib/kubelet/pki/kubelet-client-current.pem"
AUTHORITY: Final = "/etc/kubernetes/pki/ca.crt"

FATAL: Final = (
    r'^(Error:|panic:|F\d{4} )|"command failed"|"level":"(fatal|panic)"|failed to verify flags|"Error building'
)
"""Pattern of the log lines with which Kubernetes components and etcd exit."""
START_SECONDS: Final = 240.0
"""Time that a restarted program gets to become healthy, as in the startup probes. An exit is detected at once."""
STABLE_SECONDS: Final = 5.0
"""Time for which a restarted program must stay healthy. The kubelet passes its health check before it has started."""
WATCH_SECONDS: Final = 60
IMAGES_SECONDS: Final = 3.0


def write(path: Path, text: str, mode: int = 0o600) -> None:
    """Write a file so that a power failure leaves either the old or the new content."""
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    with os.fdopen(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), "wb") as file:
        file.write(text.encode())
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def read_json(path: Path, default: Any) -> Any:
    return json.loads(path.read_bytes()) if path.is_file() else default


def sync(root: Path, files: Files) -> None:
    """Write `files`, and delete the files of earlier calls that are no longer among them."""
    index = root / STATE / "host-files.json"
    earlier = set(read_json(index, ()))
    write(index, json.dumps(sorted(earlier | set(files))))
    for path, text in files.items():
        write(root / path.lstrip("/"), text, 0o644 if path == TRUSTED_CERTIFICATES else 0o600)
    for path in earlier - set(files):
        (root / path.lstrip("/")).unlink(missing_ok=True)
        if path.startswith(REGISTRIES):
            # An empty directory for a registry would hide the mirrors in `_default`.
            with suppress(OSError):
                (root / path.lstrip("/")).parent.rmdir()


def affected_programs(old: Files, new: Files) -> list[str]:
    return [program for program, paths in READERS.items() if any(old.get(path) != new.get(path) for path in paths)]


def forget_old_policies(root: Path) -> None:
    """Delete the checkpoints of a CPU or memory manager whose policy changed. The kubelet would refuse to start."""
    settings = read_json(root / KUBELET_SETTINGS.lstrip("/"), {})
    for manager in ("cpu", "memory"):
        checkpoint, policy = root / f"var/lib/kubelet/{manager}_manager_state", f"{manager}ManagerPolicy"
        with suppress(ValueError, KeyError):
            if read_json(checkpoint, {})["policyName"].lower() != settings.get(policy, "none").lower():
                checkpoint.unlink()


def run(*command: str, env: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    try:
        return subprocess.run(command, capture_output=True, errors="replace", check=False, timeout=120, env=env)
    except subprocess.TimeoutExpired:
        return subprocess.CompletedProcess(command, 1, "", "timed out")


def restart(program: str, root: Path = Path("/")) -> str | None:
    """Restart containerd or the kubelet. Return its error line if it does not stay healthy, otherwise None."""
    if program == "kubelet":
        return restart_unit("kubelet.service", kubelet_is_healthy, lambda: forget_old_policies(root))
    error = restart_unit("containerd.service", lambda: run("ctr", "--timeout=5s", "version").returncode == 0)
    # containerd keeps running if only its plugins for Kubernetes reject their settings.
    plugins = ("type==io.containerd.cri.v1", "id==cri")
    return error or plugin_error(run("ctr", "--timeout=5s", "plugins", "ls", "--detailed", *plugins).stdout)


def plugin_error(listing: str) -> str | None:
    """Return the first error in the output of `ctr plugins ls --detailed`, or None."""
    return next(iter(re.findall(r"(?m)^\s+Message:\s+(.+)", listing)), None)


def restart_unit(
    unit: str,
    is_healthy: Callable[[], bool],
    while_stopped: Callable[[], None] = lambda: None,
    seconds: float = START_SECONDS,
) -> str | None:
    """Restart a systemd service. Return its error line if it exits or is not healthy within `seconds`, or else None."""
    run("systemctl", "stop", unit)
    while_stopped()
    since, started = time.time(), time.monotonic()
    run("systemctl", "start", "--no-block", unit)
    unhealthy_at = started
    while (now := time.monotonic()) - unhealthy_at < STABLE_SECONDS:
        time.sleep(0.5)
        state = run("systemctl", "show", "--property=NRestarts,SubState", unit).stdout.split()
        # systemd resets NRestarts when the start job runs, which ends the state `dead`.
        exited = "SubState=auto-restart" in state or not {"NRestarts=0", "SubState=dead"} & set(state)
        if exited or now - started > seconds:
            log = run("journalctl", f"_SYSTEMD_UNIT={unit}", f"--since=@{since:.6f}", "--lines=500", "--output=cat")
            return error_line(log.stdout) or f"it did not become healthy. Run `journalctl -u {unit}` on the machine"
        if not is_healthy():
            unhealthy_at = time.monotonic()
    return None


def error_line(log: str) -> str:
    """Return the line of a Kubernetes component's or etcd's log that best explains why the program failed."""
    # A controller manager that fails as the leader also reports the loss of its lease, which is not the cause.
    lines = [line.strip() for line in log.splitlines() if line.strip() and "leaderelection lost" not in line]
    for pattern in (FATAL, r'^E\d{4} |"level":"error"|level=(error|fatal)', r"."):
        if matches := [line for line in lines if re.search(pattern, line)]:
            line = re.sub(r"^[IWEF]\d{4} [^\]]*\] ", "", matches[-1])
            with suppress(ValueError, TypeError, KeyError):
                entry = json.loads(line)
                line = ": ".join(filter(None, (entry["msg"], entry.get("error") or entry.get("err"))))
            return line[:1000]
    return ""


def kubelet_is_healthy() -> bool:
    connection = http.client.HTTPConnection("127.0.0.1", 10248, timeout=3)
    try:
        connection.request("GET", "/healthz")
        return connection.getresponse().status == http.client.OK
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def machine_memory_mib(root: Path = Path("/")) -> int:
    """Return the machine's memory, or 0 if it is unknown."""
    with suppress(OSError):
        return int((root / "proc/meminfo").read_text().split()[1]) >> 10
    return 0


def show_container_memory(root: Path = Path("/")) -> None:
    """On a machine that is a container, put its memory limit into /proc/meminfo, where the kubelet reads it."""
    files = ("memory.max", "memory/memory.limit_in_bytes") if (root / "run/systemd/container").exists() else ()
    for name in files:
        with suppress(OSError, ValueError):  # Only one of the files exists, and it can say "max".
            if (kib := int((root / "sys/fs/cgroup" / name).read_text()) >> 10) >> 10 < machine_memory_mib(root):
                shown, real = root / "run/kube-ha-meminfo", root / "proc/meminfo"
                write(shown, re.sub(r"(?m)^(Mem\w+: +)\d+", rf"\g<1>{kib}", real.read_text()), 0o644)
                run("mount", "--bind", str(shown), str(real))


def reserved(memory_mib: int, cpus: int) -> dict[str, str]:
    """Return the memory and CPU that a worker keeps from pods. The shares are those of GKE and AKS."""

    def share(total: int, steps: tuple[tuple[int, float], ...]) -> int:
        return round(sum(max(0, total - start) * change for start, change in steps))

    # Each step changes the share that applies to the amount above its start.
    memory = share(memory_mib, ((0, 0.25), (4096, -0.05), (8192, -0.1), (16_384, -0.04), (131_072, -0.04)))
    cpu = share(cpus * 1000, ((0, 0.06), (1000, -0.05), (2000, -0.005), (4000, -0.0025)))
    return {"memory": f"{max(memory, 255)}Mi", "cpu": f"{cpu}m"}


ECR_PROVIDER: Final = """\
#!/usr/bin/env python3
import json, subprocess, sys
host = json.load(sys.stdin)["image"].split("/")[0]
password = subprocess.check_output(["aws", "ecr", "get-login-password", "--region", host.split(".")[3]], text=True)
json.dump({"apiVersion": "credentialprovider.kubelet.k8s.io/v1", "kind": "CredentialProviderResponse",
  "cacheKeyType": "Registry", "auth": {host: {"username": "AWS", "password": password.strip()}}}, sys.stdout)
"""


def enable_ecr(root: Path) -> None:
    """Let the kubelet log in to Amazon ECR with the machine's role."""
    folder, configuration = "/opt/kube-ha/credential-providers", "/etc/kube-ha/credential-providers.json"
    provider = {
        "name": "ecr",
        "apiVersion": "credentialprovider.kubelet.k8s.io/v1",
        "matchImages": [f"*.dkr.{host}" for host in ("ecr.*.amazonaws.com", "ecr-fips.*.amazonaws.com")],
        # A token is valid for 12 hours.
        "defaultCacheDuration": "6h",
    }
    header = {"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig"}
    flags = f"--image-credential-provider-config={configuration} --image-credential-provider-bin-dir={folder}"
    write(root / folder.lstrip("/") / "ecr", ECR_PROVIDER, 0o755)
    write(root / configuration.lstrip("/"), json.dumps({**header, "providers": [provider]}))
    write(root / KUBELET_ENVIRONMENT.lstrip("/"), f'KUBELET_EXTRA_ARGS="{flags}"\n')


class Worker:
    """A worker's working configuration, and the steps that change it."""

    def __init__(self, root: Path, restart: Callable[[str], str | None] = restart) -> None:
        self._root, self._restart = root, restart
        self._working, self._trial = root / STATE / "working.json", root / STATE / "trial.json"
        self.settings = read_json(root / WORKER_FILE.lstrip("/"), {})

    @property
    def working(self) -> dict[str, Any]:
        return dict(read_json(self._working, {"digest": DEFAULT, "files": {}}))

    def download(self, key: str) -> dict[str, Any] | None:
        """Return this group's part of a configuration in the bucket, or None if it cannot be read."""
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "download")
            variables = {**os.environ, "BUCKET": self.settings["bucket"], "KEY": key, "FILE": str(file)}
            if run("sh", "-c", self.settings["fetch"], env=variables).returncode != 0:
                return None
            document = json.loads(file.read_bytes())
        files = {**document["files"], **document["groups"].get(self.settings["group"], {})}
        return {"digest": document["digest"], "files": files}

    def boot(self) -> None:
        # If the download fails, the label shows the default digest, and a control plane node asks for an update.
        if not self._working.is_file() and (working := self.download(WORKING)):
            write(self._working, json.dumps(working))
        show_container_memory(self._root)
        memory_mib = machine_memory_mib(self._root)
        reservation = {**KUBELET_HEADER, "kubeReserved": reserved(memory_mib, os.cpu_count() or 1)}
        write(self._root / DROP_INS.lstrip("/") / "10-reserved.conf", json.dumps(reservation))
        if self.settings["ecr"]:
            enable_ecr(self._root)
        sync(self._root, self.working["files"])
        forget_old_policies(self._root)
        self._trial.unlink(missing_ok=True)

    def roll_back(self) -> None:
        """Return to the working configuration if a change has started and has not succeeded."""
        if self._trial.is_file():
            sync(self._root, self.working["files"])
            for program in read_json(self._trial, ()):
                self._restart(program)
            self._trial.unlink()

    def apply(self, new: dict[str, Any]) -> str | None:
        """Switch to a new configuration. If a program fails, switch back and return the program's error."""
        programs = affected_programs(self.working["files"], new["files"])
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

        Raises:
            OSError: The requested configuration cannot be downloaded.
        """
        annotations = metadata.get("annotations", {})
        request, error = annotations.get(REQUEST, ""), annotations.get(ERROR, "")
        digest = request.partition("/")[0]
        if request and digest != self.working["digest"] and not error.startswith(f"{request} "):
            if (message := self.apply(self._find(digest))) is not None:
                print(f"rejected the configuration {request}: {message}")
                return {"annotations": {ERROR: f"{request} {message}"}}
            print(f"applied the configuration {request}")
        current = self.working["digest"]
        if metadata.get("labels", {}).get(LABEL) == current and digest != current:
            return None
        return {"labels": {LABEL: current}, "annotations": {REQUEST: None, ERROR: None}}

    def _find(self, digest: str) -> dict[str, Any]:
        if digest == DEFAULT:
            return {"digest": DEFAULT, "files": {}}
        for key in (DESIRED, WORKING):
            if (found := self.download(key)) and found["digest"] == digest:
                return found
        raise OSError(f"cannot download the configuration {digest} from the bucket {self.settings['bucket']}")


def call(endpoint: str, method: str, path: str, body: Any = None) -> Iterator[Any]:
    """Send a request to the Kubernetes API as this node, and yield each line of the JSON response."""
    tls = ssl.create_default_context(cafile=AUTHORITY)
    tls.load_cert_chain(CERTIFICATE)
    connection = http.client.HTTPSConnection(endpoint, timeout=WATCH_SECONDS + 10, context=tls)
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/merge-patch+json"})
        response = connection.getresponse()
        if response.status != http.client.OK:
            raise OSError(f"the Kubernetes API returned HTTP {response.status} for {path}")
        yield from map(json.loads, response)
    finally:
        connection.close()


def substitute_images(endpoint: str, root: Path = Path("/")) -> None:
    """Start a kube-proxy or CoreDNS pod with this worker's own version of the image, if the pull has failed.

    During an upgrade, these pods name the version of other machines, and the registry may be unreachable.
    """
    ctr = ("ctr", "--namespace=k8s.io", "images")
    # The kubelet creates a container's log folder after the pull, so a healthy worker sends no request.
    for folder in (root / "var/log/pods").glob("kube-system_*"):
        if not (pod := folder.name.split("_")[1]).startswith(("kube-proxy-", "coredns-")) or any(folder.iterdir()):
            continue
        for item in call(endpoint, "GET", f"/api/v1/namespaces/kube-system/pods/{pod}"):
            for status in item["status"].get("containerStatuses", ()):
                wanted, reason = status["image"], status["state"].get("waiting", {}).get("reason")
                if reason in ("ErrImagePull", "ImagePullBackOff") and wanted.startswith("registry.k8s.io/"):
                    repository = wanted.rpartition(":")[0]
                    present = [name for name in run(*ctr, "ls", "--quiet").stdout.split() if "@" not in name]
                    own = next((name for name in present if name.rpartition(":")[0] == repository), None)
                    if own and wanted not in present and run(*ctr, "tag", own, wanted).returncode == 0:
                        print(f"cannot pull {wanted}, so this worker uses {own} until it is upgraded")


def keep_images(endpoint: str) -> None:
    while True:
        # The watch reports an unreachable API.
        with suppress(OSError, ValueError, http.client.HTTPException):
            substitute_images(endpoint)
        time.sleep(IMAGES_SECONDS)


def watch(worker: Worker) -> None:
    worker.roll_back()
    threading.Thread(target=keep_images, args=(worker.settings["endpoint"],), daemon=True).start()
    endpoint, logged = worker.settings["endpoint"], ""
    node = worker.settings.get("name") or socket.gethostname().lower()
    query = f"watch=1&fieldSelector=metadata.name={node}&timeoutSeconds={WATCH_SECONDS}"
    while True:
        try:
            for event in call(endpoint, "GET", f"/api/v1/nodes?{query}"):
                if event["type"] in ("ADDED", "MODIFIED") and (patch := worker.respond(event["object"]["metadata"])):
                    list(call(endpoint, "PATCH", f"/api/v1/nodes/{node}", {"metadata": patch}))
                    # Events that arrived meanwhile still have the request, so start a new watch.
                    break
        except (OSError, ValueError, http.client.HTTPException) as error:
            if str(error) != logged:
                print(logged := str(error))
        time.sleep(2)


if __name__ == "__main__":
    {"boot": Worker.boot, "watch": watch}[sys.argv[1]](Worker(Path("/")))
