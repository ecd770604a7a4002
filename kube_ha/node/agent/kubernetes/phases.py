"""Run kubeadm's phases on this node when their inputs change."""

import hashlib
import json
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.kubernetes.master_keys import PKI, encryption_configuration, renewal_due
from kube_ha.node.agent.kubernetes.verified_kubelets import verification_enabled
from kube_ha.node.agent.step import Context
from kube_ha.node.kubernetes import audit, authentication, kubeadm, kubelet
from kube_ha.node.kubernetes.kubelet import Host

LOCAL: Final = (("certs", "all"), ("kubeconfig", "all"), ("control-plane", "all"), ("kubelet-start",))
"""The `kubeadm init` phases that set up this node, from certificates to starting the kubelet. Each takes about 50 ms.
"""
TIMEOUT_SECONDS: Final = 120

KUBECONFIGS: Final = ("admin", "super-admin", "kubelet", "controller-manager", "scheduler")

# kubeadm keeps these files if they exist, and fails if they no longer match the configuration.
_LEAVES: Final = (
    *(f"{PKI}/{name}.{end}" for name in ("apiserver", "apiserver-kubelet-client", "front-proxy-client")
      for end in ("crt", "key")),
    *(f"etc/kubernetes/{name}.conf" for name in KUBECONFIGS),
)  # fmt: skip


class KubeadmError(Exception):
    """A kubeadm phase failed. The message includes kubeadm's error output."""


def files(context: Context, host: Host) -> Mapping[str, str]:
    """Return a map from path to content for the configuration files of kubeadm and the API server.

    Certificates and their keys are not included.
    """
    machine = context.machine
    path, patch = kubeadm.VERIFYING_KUBELETS
    return {
        kubeadm.CONFIGURATION: kubeadm.render(machine, host),
        **{f"{kubeadm.PATCHES}/{name}": json.dumps(patch) for name, patch in kubeadm.patches(machine).items()},
        kubeadm.AUTHENTICATION_FILE: json.dumps(authentication.render(machine.kubernetes.oidc)),
        kubeadm.AUDIT_FILE: json.dumps(audit.render()),
        kubeadm.ENCRYPTION_FILE: json.dumps(encryption_configuration(context)),
        **({path: json.dumps(patch)} if verification_enabled(context) else {}),
    }


def fingerprint(context: Context, contents: Mapping[str, str]) -> str:
    """Return a hash of kubeadm's configuration files and the CAs. kubeadm's phases run again when this hash changes.

    The encryption keys are omitted, because only the API server reads them.
    """
    contents = {path: content for path, content in contents.items() if path != kubeadm.ENCRYPTION_FILE}
    pki = context.paths.root / PKI
    cas = {name: (pki / name).read_text() for name in ("ca.crt", "front-proxy-ca.crt", "etcd/ca.crt", "sa.pub")}
    return hashlib.sha256(json.dumps([contents, cas], sort_keys=True).encode()).hexdigest()


def fingerprint_file(context: Context) -> Path:
    """Return the path of the file with the input hash of kubeadm's last successful run."""
    return context.paths.state / "kubeadm.sha256"


def run_local(context: Context, host: Host) -> bool:
    """Write kubeadm's configuration files and run its node setup phases if needed. Return whether the phases ran.

    The phases run when their inputs change. They also run when a certificate is due for renewal, as after a long
    shutdown.

    Raises:
        KubeadmError: A phase failed.
    """
    contents = files(context, host)
    for path, content in contents.items():
        # Only root may read these files, because one contains the encryption key.
        write(context.paths.root / path.lstrip("/"), content.encode())
    marker, expected = fingerprint_file(context), fingerprint(context, contents)
    if marker.is_file() and marker.read_text() == expected and not renewal_due(context.paths.root / PKI):
        return False
    marker.unlink(missing_ok=True)
    for leaf in _LEAVES:
        (context.paths.root / leaf).unlink(missing_ok=True)
    for phase in LOCAL:
        kubeadm_init(context, phase)
        if phase[0] == "kubeconfig":
            trust_every_generation(context)
    # kubeadm creates this file world-readable.
    (context.paths.root / kubelet.CONFIGURATION.lstrip("/")).chmod(0o600)
    write(marker, expected.encode())
    return True


def trust_every_generation(context: Context) -> None:
    """Add all trusted CA certificates to this node's kubeconfigs.

    kubeadm writes only the CA that currently signs. During a CA rotation, other nodes may have certificates from the
    older or the newer CA.
    """
    for name in KUBECONFIGS:
        path = context.paths.root / f"etc/kubernetes/{name}.conf"
        ca_flag = f"--certificate-authority={context.paths.authority}"
        target = (f"--kubeconfig={path}", ca_flag, "--embed-certs=true")
        _run(context, "kubectl", "config", "set-cluster", context.machine.cluster, *target)


def kubeadm_init(context: Context, phase: Iterable[str], configuration: Path | None = None) -> None:
    path = configuration or context.paths.root / kubeadm.CONFIGURATION.lstrip("/")
    run_kubeadm(context, "init", "phase", *phase, f"--config={path}")


def run_kubeadm(context: Context, *arguments: str) -> str:
    return _run(context, "kubeadm", *arguments)


def _run(context: Context, name: str, *arguments: str) -> str:
    command = [str(context.paths.binaries / name), *arguments]
    try:
        result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        raise KubeadmError(f"`{name} {' '.join(arguments)}` timed out after {TIMEOUT_SECONDS} s") from None
    if result.returncode != 0:
        raise KubeadmError(f"{name} {' '.join(arguments)}: {result.stderr.strip()}")
    return result.stdout
