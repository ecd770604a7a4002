"""Refuses to keep the keys of a cluster in a cloud under a passphrase that everybody knows, whoever runs the engine."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from kube_ha.components.registry import Cloud, Management
from kube_ha.settings import text_files
from kube_ha.settings.stack import NAMESPACE, SettingsError

KNOWN: Final = {"": "an empty passphrase", "local": "the passphrase `local`, which everybody knows"}
"""`local` is what `make env` sets for the stacks of this machine (kube_ha/toolchain/environment.py)."""

NO_ORGANIZATION: Final = "organization"
"""The organization that the engine names if the backend is a folder or a bucket."""

PROVIDER: Final = "awskms://alias/<your key>?region=<its region>"


def check(stack: str, config: Mapping[str, Any], file: Path, environ: Mapping[str, str], *, service: bool) -> None:
    """That the CAs of a self-managed control plane in a cloud are encrypted under something secret.

    Args:
        stack: its name.
        config: what the stack says, by keys with or without their namespace, as the engine takes them.
        file: the stack's file, in which the engine keeps how secrets are encrypted; it may be missing.
        environ: of the engine.
        service: whether the backend encrypts what no provider is named for, as Pulumi Cloud does.

    Raises:
        SettingsError: they would not be; with the command that mends it.
    """
    said = {key.removeprefix(f"{NAMESPACE}:"): value for key, value in config.items()}
    if said.get("cloud", Cloud.LOCAL) == Cloud.LOCAL or said.get("controlPlane") == Management.MANAGED:
        return
    written = read(file)
    provider, exists = written.get("secretsprovider") or "default", bool(written.get("encryptionsalt"))
    if provider not in {"default", "passphrase"} or (provider == "default" and service and not exists):
        return
    phrase = passphrase(environ)
    if phrase not in KNOWN:
        return
    if exists:
        mend = f"pulumi stack change-secrets-provider '{PROVIDER}' --stack {stack}"
        other = f"pulumi stack change-secrets-provider passphrase --stack {stack}"
    else:
        mend = f"pulumi stack init {stack} --secrets-provider '{PROVIDER}'"
        other = "export PULUMI_CONFIG_PASSPHRASE=<a secret>"
    raise SettingsError(
        f"secrets: the cluster's CA keys would be in Pulumi's state under {KNOWN[phrase]}. Encrypt them by KMS:\n"
        f"  {mend}\nor under a passphrase of your own:\n  {other}"
    )


def read(file: Path) -> dict[str, Any]:
    """A stack's file; nothing where there is none.

    Raises:
        UnreadableError: it is no stack's.
    """
    written = (text_files.read_yaml(file) if file.exists() else None) or {}
    if not isinstance(written, dict) or not isinstance(written.get("config") or {}, dict):
        raise text_files.UnreadableError(
            f"{file}: expected `config:` and the settings below it, a key and a value each"
        )
    return written


def passphrase(environ: Mapping[str, str]) -> str | None:
    """As the engine finds it; None where it asks on the terminal or cannot read the file, which it says itself."""
    if "PULUMI_CONFIG_PASSPHRASE" in environ:
        return environ["PULUMI_CONFIG_PASSPHRASE"]
    try:
        return Path(environ["PULUMI_CONFIG_PASSPHRASE_FILE"]).read_text().strip()
    except (KeyError, OSError):
        return None
