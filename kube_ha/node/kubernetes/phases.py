"""Run kubeadm's phases on this node when their inputs change."""

import hashlib
import json
import os
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import sync_folder, write
from kube_ha.node.base.programs import output_of
from kube_ha.node.base.step import Context
from kube_ha.node.boot.host import detect
from kube_ha.node.configuration import user_additions
from kube_ha.node.keys.master_keys import PKI, encryption_configuration, renewal_due
from kube_ha.node.keys.verified_kubelets import verification_enabled
from kube_ha.node.kubernetes import audit, authentication, kubeadm, kubelet
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.kubernetes.static_pods import MANIFESTS

LOCAL: Final = (("certs", "all"), ("kubeconfig", "all"), ("control-plane", "all"), ("kubelet-start",))
"""The `kubeadm init` phases that set up this node, from certificates to starting the kubelet. Each takes about 50 ms.
"""
TIMEOUT_SECONDS: Final = 120
CHANGING: Final = "changing"
"""Content of the fingerprint file while single phases run. If the agent restarts meanwhile, all phases run again."""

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
    return {**_manifest_inputs(context, host), kubeadm.ENCRYPTION_FILE: json.dumps(encryption_configuration(context))}


def _manifest_inputs(context: Context, host: Host) -> Mapping[str, str]:
    machine = context.machine
    path, patch = kubeadm.VERIFYING_KUBELETS
    return {
        kubeadm.CONFIGURATION: kubeadm.render(machine, host, configuration=context.configuration),
        **user_additions.files(context.configuration),
        **{f"{kubeadm.PATCHES}/{name}": json.dumps(patch) for name, patch in kubeadm.patches(machine, host).items()},
        kubeadm.AUTHENTICATION_FILE: json.dumps(authentication.render(machine.kubernetes.oidc)),
        kubeadm.AUDIT_FILE: json.dumps(audit.render()),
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
    _flush_results(context)
    write(marker, expected.encode())
    return True


def manifest_path(context: Context, component: str) -> Path:
    return context.paths.root / MANIFESTS / f"{component}.yaml"


def render_manifest(context: Context, component: str) -> bytes:
    """Write the configuration files, and return a component's static pod manifest without installing it."""
    _begin_change(context)
    configuration = context.paths.root / kubeadm.CONFIGURATION.lstrip("/")
    phase = ("init", "phase", "control-plane", component.removeprefix("kube-"), f"--config={configuration}")
    with tempfile.TemporaryDirectory() as folder:
        variables = {**os.environ, "KUBEADM_INIT_DRYRUN_DIR": folder}
        run_program(context.paths.binaries / "kubeadm", *phase, "--dry-run", env=variables)
        return Path(folder, f"{component}.yaml").read_bytes()


def write_manifest(context: Context, component: str) -> bool:
    """Install one component's static pod manifest for the current configuration. Return whether it changed."""
    return write(manifest_path(context, component), render_manifest(context, component))


def reissue_serving_certificate(context: Context) -> None:
    _begin_change(context)
    for suffix in ("crt", "key"):
        (context.paths.root / PKI / f"apiserver.{suffix}").unlink(missing_ok=True)
    kubeadm_init(context, ("certs", "apiserver"))


def mark_current(context: Context) -> None:
    """Record that the single phases have brought this node up to date."""
    marker = fingerprint_file(context)
    if marker.is_file() and marker.read_text() == CHANGING:
        _flush_results(context)
        write(marker, fingerprint(context, _manifest_inputs(context, detect(context.paths.root))).encode())


def _begin_change(context: Context) -> None:
    write(fingerprint_file(context), CHANGING.encode())
    for path, content in _manifest_inputs(context, detect(context.paths.root)).items():
        write(context.paths.root / path.lstrip("/"), content.encode())


def _flush_results(context: Context) -> None:
    """Flush kubeadm's files to disk. kubeadm does not, so a power failure could leave them empty."""
    root = context.paths.root
    for path in (*(root / MANIFESTS).glob("*.yaml"), *(root / leaf for leaf in _LEAVES)):
        if path.is_file():
            with path.open("rb") as file:
                os.fsync(file.fileno())
            sync_folder(path.parent)


def trust_every_generation(context: Context) -> None:
    """Add all trusted CA certificates to this node's kubeconfigs.

    kubeadm writes only the CA that currently signs. During a CA rotation, other nodes may have certificates from the
    older or the newer CA.
    """
    if context.paths.authority.read_text().count("BEGIN CERTIFICATE") == 1:
        return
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
    return run_program(context.paths.binaries / name, *arguments)


def run_program(program: Path, *arguments: str, env: Mapping[str, str] | None = None) -> str:
    name, command = program.name, [str(program), *arguments]
    return output_of(command, KubeadmError, timeout=TIMEOUT_SECONDS, env=env, name=" ".join((name, *arguments)))
