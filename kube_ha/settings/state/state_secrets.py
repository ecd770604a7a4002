"""Refuse to encrypt a cloud cluster's keys with a publicly known passphrase."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.stack import NAMESPACE, SettingsError
from kube_ha.settings.text import text_files

KNOWN_PASSPHRASES: Final = {"": "an empty passphrase", "local": "the publicly known passphrase `local`"}
"""Maps each publicly known Pulumi passphrase to its description in error messages. `kube-ha env` sets the passphrase
`local` for local stacks (kube_ha/toolchain/environment.py).
"""

NO_ORGANIZATION: Final = "organization"
"""Organization name that Pulumi reports if the backend is a directory or a bucket."""

PROVIDER: Final = "awskms://alias/<your key>?region=<its region>"


def check(stack: str, config: Mapping[str, Any], file: Path, environ: Mapping[str, str], *, service: bool) -> None:
    """Check that the CA keys of a self-managed cloud cluster are not encrypted with a known passphrase.

    Args:
        stack: The stack name.
        config: The stack's configuration. Keys may include their namespace.
        file: The stack file, which records the secrets provider. It may not exist.
        environ: Environment of the Pulumi engine.
        service: Whether the backend encrypts secrets by default, as Pulumi Cloud does.

    Raises:
        SettingsError: The passphrase is publicly known. The message includes the commands that fix this.
    """
    values = {key.removeprefix(f"{NAMESPACE}:"): value for key, value in config.items()}
    if values.get("cloud", Cloud.LOCAL) == Cloud.LOCAL or values.get("controlPlane") == Management.MANAGED:
        return
    content = read(file)
    provider, exists = content.get("secretsprovider") or "default", bool(content.get("encryptionsalt"))
    if provider not in {"default", "passphrase"} or (provider == "default" and service and not exists):
        return
    phrase = passphrase(environ)
    if phrase not in KNOWN_PASSPHRASES:
        return
    if exists:
        kms_command = f"pulumi stack change-secrets-provider '{PROVIDER}' --stack {stack}"
        alternative = f"pulumi stack change-secrets-provider passphrase --stack {stack}"
    else:
        kms_command = f"pulumi stack init {stack} --secrets-provider '{PROVIDER}'"
        alternative = "export PULUMI_CONFIG_PASSPHRASE=<a secret>"
    raise SettingsError(
        f"secrets: the cluster's CA keys would be stored in Pulumi's state with {KNOWN_PASSPHRASES[phrase]}."
        " Encrypt them"
        f" with KMS:\n  {kms_command}\nor with your own passphrase:\n  {alternative}"
    )


def read(file: Path) -> dict[str, Any]:
    """Return the content of a stack file, or an empty dict if the file does not exist.

    Raises:
        UnreadableError: The file is not a valid stack file.
    """
    content = (text_files.read_yaml(file) if file.exists() else None) or {}
    if not isinstance(content, dict) or not isinstance(content.get("config") or {}, dict):
        raise text_files.UnreadableError(
            f"{file}: this is not a valid stack file. Write the settings as `key: value` pairs below a `config:` line"
        )
    return content


def passphrase(environ: Mapping[str, str]) -> str | None:
    """Return the Pulumi passphrase from PULUMI_CONFIG_PASSPHRASE or PULUMI_CONFIG_PASSPHRASE_FILE.

    Return None if neither variable is set, or if the file cannot be read.
    """
    if "PULUMI_CONFIG_PASSPHRASE" in environ:
        return environ["PULUMI_CONFIG_PASSPHRASE"]
    try:
        return Path(environ["PULUMI_CONFIG_PASSPHRASE_FILE"]).read_text().strip()
    except KeyError, OSError:
        return None
