"""Refuse invalid settings before any tool is installed and before Pulumi starts.

The program repeats every check. If Pulumi might pass the program other values than those that this module reads, the
decision is left to the program.
"""

import re
from contextlib import chdir, suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.base.component_engine import is_own_program
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.operations.base import stack_state
from kube_ha.places import FILE
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.rules import stack_name
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError, load
from kube_ha.settings.state import secret_settings, state_secrets
from kube_ha.settings.state.records import Saved
from kube_ha.settings.text import text_files
from kube_ha.settings.text.config_text import config_text
from kube_ha.toolchain.cache import MissingToolError

NUMBER_FOR_PULUMI: Final = re.compile(r"[-+]?(0[oO]?\d+|[\d._]+[eE][-+]?\d+)")
"""Pattern of the values that Pulumi's YAML parser may read as a number, while PyYAML reads them as text."""


class AmbiguousError(Exception):
    """Only Pulumi knows which value the program gets."""


def refuse_invalid_settings(stack: str, project: Path) -> None:
    """Raise `EngineError` with the program's message if the program would reject the stack file."""
    file = project / "stacks" / f"Pulumi.{stack}.yaml"
    try:
        # Pulumi runs the program in the project's folder, where relative paths start.
        with suppress(AmbiguousError, OSError), chdir(project):
            if file.is_file() and not is_own_program(project):
                validate(stack, project, file)
    except text_files.UnreadableError:
        raise
    except ValueError as error:
        if UNKNOWN not in str(error):
            raise EngineError(f"stack {stack}:\n{error}") from None


def validate(stack: str, project: Path, file: Path) -> None:
    settings = load(read_config(file, project / FILE))
    stack_name.check(stack, settings.cloud)
    if lines := "\n".join(secret_settings.stack_file_errors(state_secrets.read(file).get("config") or {}, NAMESPACE)):
        raise SettingsError(lines)
    try:
        resolve(settings, {})
    except ValueError:
        # A running cluster may have another version, with other flags. A remote state is slow to read.
        resolve(settings, saved_settings(stack, project))


def resolve(settings: Settings, saved: Saved) -> None:
    from kube_ha.control_plane import resolution  # noqa: PLC0415 - slow to import, and a mistyped setting fails before

    resolution.resolve(settings, saved, warn=lambda _: None)


def saved_settings(stack: str, project: Path) -> Saved:
    try:
        resources = Engine(stack, project).resources()
    except EngineError, MissingToolError:
        raise AmbiguousError from None
    saved = stack_state.saved_settings(resources)
    # The program derives the settings of a stack from kube-ha 0.1.0 from its outputs.
    if "ciphertext" in saved or (not saved and stack_state.stack_outputs(resources)):
        raise AmbiguousError
    return saved


def read_config(file: Path, project_file: Path) -> dict[str, str]:
    """Return the settings as Pulumi would pass them to the program, with a placeholder for each secret."""
    content, project = state_secrets.read(file), text_files.read_yaml(project_file) if project_file.exists() else None
    if not isinstance(project, dict) or "config" in project or "environment" in content or not content.get("config"):
        raise AmbiguousError
    written = text_files.parse_documents(text_files.read(file), file)[0]["config"]
    config = {}
    for key, value in content["config"].items():
        namespace, _, name = str(key).rpartition(":")
        if (namespace or project.get("name")) == NAMESPACE:
            config[f"{NAMESPACE}:{name}"] = config_text(plain_value(value, written.get(key), (name,)))
    return config


def plain_value(value: Any, written: Any, path: tuple[str | int, ...]) -> Any:
    """Return a value without its secrets. `written` is the same value, with each scalar as its text in the file."""
    if isinstance(value, dict) and "secure" in value:
        if secret_settings.pattern(path) not in secret_settings.SECRET:
            raise AmbiguousError
        return f"http://{UNKNOWN}.invalid" if path[0] == "proxy" else UNKNOWN
    if isinstance(value, dict) and isinstance(written, dict) and value.keys() == written.keys():
        # Pulumi sorts the keys, which decides the order of the errors.
        return {key: plain_value(value[key], written[key], (*path, key)) for key in sorted(value, key=str)}
    if isinstance(value, list) and isinstance(written, list):
        return [plain_value(*pair, (*path, index)) for index, pair in enumerate(zip(value, written, strict=True))]
    # YAML parsers disagree about values such as `yes`, `0640` and `1:30`.
    if config_text(value) != written or NUMBER_FOR_PULUMI.fullmatch(written):
        raise AmbiguousError
    return value
