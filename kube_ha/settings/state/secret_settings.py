"""Keep secret settings out of error messages, saved settings and plain stack files."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.settings.fields import SettingFields
from kube_ha.settings.text.dotted import dotted
from kube_ha.settings.traits import Secrecy, declared

_SECRECY: Final = {setting.path.replace("[N]", ".*"): setting.secrecy for setting in declared(SettingFields)}
SECRET: Final = frozenset(name for name, secrecy in _SECRECY.items() if secrecy)
"""Names of the settings that may be secrets. `*` stands for any index of a list."""
LOGINS: Final = tuple(name for name, secrecy in _SECRECY.items() if secrecy is Secrecy.LOGIN)
"""Names of the settings that a stack file must encrypt."""

PUBLIC: Final = re.compile(r"(apiServer|controllerManager|scheduler|etcd)(\.extraArgs.*)?|(workers\.\*\.)?kubelet.*")
"""Pattern of the settings with flags or kubelet fields, which previews show and the stack's state holds unencrypted."""

SettingPath = Sequence[str | int]


def pattern(path: SettingPath) -> str:
    """Return a setting's dotted name, with `*` in place of list indexes."""
    return ".".join("*" if isinstance(part, int) else part for part in path)


def may_hold_secret(path: SettingPath) -> bool:
    """Return whether the setting at `path` may be a secret, or is a group that may contain one."""
    return any(f"{name}.".startswith(f"{pattern(path)}.") for name in SECRET)


def stack_file_errors(config: Mapping[str, Any], namespace: str) -> Iterator[str]:
    """Yield an error for each login that a stack file has in plain text, and for each secret that would be exposed.

    `config` is the `config` section of the file, where Pulumi writes a secret as `secure: <ciphertext>`.
    """
    for key, group in config.items():
        name = key.removeprefix(f"{namespace}:")
        for path, value in _leaves(group, (name,)):
            setting = dotted(path)
            if not isinstance(value, Mapping) and _is_login(path, str(value)):
                yield (
                    f"{namespace}:{setting}: this login is in plain text. Encrypt it with `pulumi config set --secret"
                    f" --path '{namespace}:{setting}'`."
                )
            elif isinstance(value, Mapping) and PUBLIC.fullmatch(pattern(path)):
                yield (
                    f"{namespace}:{setting}: flags and kubelet fields cannot be secrets, because they are stored"
                    " unencrypted. Put the secret in `files`, and use a flag that names a file."
                )


def _is_login(path: SettingPath, text: str) -> bool:
    if pattern(path) == "registries":  # The whole list is one string of JSON.
        return '"password"' in text
    return pattern(path) in LOGINS or (path[0] == "proxy" and "@" in text)


def _leaves(value: Any, path: tuple[str | int, ...]) -> Iterator[tuple[tuple[str | int, ...], Any]]:
    if isinstance(value, Mapping) and value.keys() != {"secure"}:
        for key, item in value.items():
            yield from _leaves(item, (*path, str(key)))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _leaves(item, (*path, index))
    else:
        yield path, value
