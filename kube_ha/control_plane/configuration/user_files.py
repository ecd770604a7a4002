"""Read the files that settings name. Errors never quote a file's content, which may be a secret."""

import os
import re
from pathlib import Path
from typing import Any, Final

from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.text import text_files

LIMIT_KIB: Final = 512
QUOTED: Final = re.compile(r"""(?:(?<=alias)|(?<=tag)|(?<=handle)|(?<=boolean)) (?:'.*'|".*"|\(.*\))""")
"""The parts of YAML errors that quote a value. YAML reads a password that starts with * or ! as an alias or a tag."""


def is_content(value: str) -> bool:
    """Return whether a setting's value is the content of a file. Any other value is a path."""
    return "\n" in value.strip() or value.lstrip().startswith(("{", "-----BEGIN")) or value == UNKNOWN


def read(path: str) -> str:
    file = Path(os.path.expanduser(path.strip()))  # noqa: PTH111 - Path.expanduser raises for an unknown user
    name = repr(path) if re.fullmatch(r"[-\w./~\\ ]{1,200}", path) else "the value"
    try:
        if not text_files.is_file(file):
            raise ValueError(f"{name} is not the path of a file. Relative paths start at {Path.cwd()}")
        if file.stat().st_size > LIMIT_KIB * 1024:
            raise ValueError(f"{name} is larger than the limit of {LIMIT_KIB} KiB")
        return re.sub(r"\r\n?", "\n", text_files.read(file))
    except OSError as error:
        raise ValueError(f"{name} cannot be read: {error.strerror}") from None


def inline(content: str) -> str:
    if len(content.encode()) > LIMIT_KIB * 1024:
        raise ValueError(f"the content is larger than the limit of {LIMIT_KIB} KiB")
    return content


def text(value: str) -> str:
    return inline(value) if is_content(value) else read(value)


def document(value: str) -> dict[str, Any]:
    """Return the YAML or JSON object in a file."""
    name = "the content" if is_content(value) else value
    source = re.sub(r"\n---\s*\Z", "\n", text(value))
    try:
        # JSON may be indented with tabs, which YAML does not allow.
        content = text_files.parse_yaml(source.replace("\t", " ") if source.lstrip().startswith("{") else source, name)
    except text_files.UnreadableError as error:
        message = str(error).replace("but found another document", "a second document starts here. Keep only one")
        raise ValueError(QUOTED.sub("", message)) from None
    if not isinstance(content, dict):
        raise ValueError(f"{name} must be a YAML map, such as one that starts with `apiVersion:`")
    return content


def certificates(value: str) -> str:
    """Return the certificates in a PEM file, without anything else that the file contains."""
    if value == UNKNOWN:
        return value
    from cryptography import x509  # noqa: PLC0415 - slow to import, and most stacks have no certificates
    from cryptography.hazmat.primitives.serialization import Encoding  # noqa: PLC0415 - as above

    lines = "\n".join(line.strip() for line in text(value).splitlines())
    try:
        found = x509.load_pem_x509_certificates(lines.encode())
    except ValueError:
        raise ValueError("expected PEM certificates, which start with -----BEGIN CERTIFICATE-----") from None
    return "".join(certificate.public_bytes(Encoding.PEM).decode() for certificate in found)
