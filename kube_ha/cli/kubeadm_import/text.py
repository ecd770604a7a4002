"""Recognize templates and secrets in the input, and make text from the input safe to print."""

import re
from typing import Final

TEMPLATE: Final = re.compile(r"\{\{|\{%|%\{|<%|\$[{(A-Z_]|<[A-Za-z][-\w .]*>")
"""Placeholders of Jinja, Go templates, Terraform, ERB, shells and tutorials."""
SECRET: Final = re.compile(
    r"(?<![\w-])[a-z0-9]{6}\.[a-z0-9]{16}(?![\w-]|\.\w)|[0-9a-f]{64}|(?<=://)[^/\s]+@|PRIVATE KEY[\s\S]*"
)
"""A bootstrap token, a certificate key, the login in a URL, or a private key."""


def printable(text: str) -> str:
    """Return one line without secrets. Line breaks and control characters become escapes, such as `\\n`."""
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in SECRET.sub("[hidden]", text))
