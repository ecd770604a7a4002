"""Apply the user's settings for containerd and the kubelet, and restore the previous settings if a program fails."""

import http.client
import json
import re
import subprocess
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.node.base import files as atomic
from kube_ha.node.kubernetes import ecr_provider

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

FATAL: Final = (
    r'^(Error:|panic:|F\d{4} )|"command failed"|"level":"(fatal|panic)"|failed to verify flags|"Error building'
)
"""Pattern of the log lines with which Kubernetes components and etcd exit."""
START_SECONDS: Final = 240.0
"""Time that a restarted program gets to become healthy, as in the startup probes. An exit is detected at once."""
STABLE_SECONDS: Final = 5.0
"""Time for which a restarted program must stay healthy. The kubelet passes its health check before it has started."""


def write(path: Path, text: str, mode: int = 0o600) -> None:
    atomic.write(path, text.encode(), mode=mode)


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


def restart(program: str, root: Path = Path("/"), *, stable: float = STABLE_SECONDS) -> str | None:
    """Restart containerd or the kubelet. Return its error line unless it stays healthy for `stable` seconds."""
    if program == "kubelet":
        return restart_unit("kubelet.service", kubelet_is_healthy, lambda: forget_old_policies(root), stable=stable)
    error = restart_unit(
        "containerd.service", lambda: run("ctr", "--timeout=5s", "version").returncode == 0, stable=stable
    )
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
    stable: float = STABLE_SECONDS,
) -> str | None:
    """Restart a systemd service. Return its error line if it exits or is not healthy within `seconds`, or else None."""
    run("systemctl", "stop", unit)
    while_stopped()
    since, started = time.time(), time.monotonic()
    run("systemctl", "start", "--no-block", unit)
    unhealthy_at = started
    while (now := time.monotonic()) - unhealthy_at < stable:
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
    write(root / folder.lstrip("/") / "ecr", ecr_provider.program(), 0o755)
    write(root / configuration.lstrip("/"), json.dumps({**header, "providers": [provider]}))
    write(root / KUBELET_ENVIRONMENT.lstrip("/"), f'KUBELET_EXTRA_ARGS="{flags}"\n')
