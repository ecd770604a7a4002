"""Read the input of `kube-ha import`, and print the result."""

import sys
from pathlib import Path

from kube_ha.cli.kubeadm_import import output, reading
from kube_ha.cli.kubeadm_import.fields import convert
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.text import text_files


def run(source: Path, *, as_json: bool) -> int:
    is_stdin = str(source) == "-"
    name = "standard input" if is_stdin else str(source)
    try:
        content = sys.stdin.buffer.read() if is_stdin else source.read_bytes()
    except OSError as error:
        raise RefusedError(f"{name} cannot be read: {error.strerror}. Name a kubeadm configuration file") from None
    result = convert(reading.documents(text_files.decode(content, name), name))
    text = output.as_json(result) if as_json else output.as_yaml(result)
    # Only comments can have other characters than ASCII.
    print(text.encode("ascii", "backslashreplace").decode())
    return 0
