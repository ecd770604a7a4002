"""Find the workers and clients that the next step of a started rotation would cut off."""

from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from typing import Final

from kube_ha.operations import older_platforms
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.names import format_names
from kube_ha.operations.keys import tokens
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.toolchain.progress import warn

UPDATES_ALL_WORKERS: Final = {Cloud.HOSTS}
REPLACES_WORKER_GROUPS: Final = {Cloud.LOCAL}
"""Clouds on which each step of a CA rotation replaces the workers in groups, and only after the control plane."""


def worker_risks(find_workers: Callable[..., list[str]], cloud: Cloud, current: AuthoritySettings) -> Iterator[str]:
    """`find_workers` takes the argument `with_groups`, and returns the workers that joined before the current step."""
    older = older_platforms.commands_of(cloud)
    updates_all = older.has_existing_machines if older else cloud in UPDATES_ALL_WORKERS
    replaces_groups = older.rotates_worker_groups if older else cloud in REPLACES_WORKER_GROUPS
    if not updates_all and (workers := find_workers(with_groups=not replaces_groups)):
        is_retiring = current.signing == current.trusted[-1]
        reason = "have certificates from the old CAs" if is_retiring else "do not trust the new CAs"
        yield (
            f"this step would make {len(workers)} worker(s) NotReady, because they {reason}:"
            f" {format_names(workers)}. Replace these workers first (docs/workers.md). If a new machine will have"
            " the same name, delete the old Node before it joins"
        )


def token_risks(kubectl: Kubectl, current: AuthoritySettings) -> Iterator[str]:
    """Tokens from the old key must be out of use, and external caches of the public keys must have expired."""
    is_retiring, since = current.signing == current.trusted[-1], tokens.signed_since(kubectl)
    if is_retiring and (pods := tokens.pods_with_old_tokens(kubectl, since)):
        warn(
            f"these {len(pods)} pod(s) started before the signing key changed, and may still use an old"
            f" token: {format_names(pods)}"
        )
    if is_retiring and (old_secrets := tokens.secrets_with_old_tokens(kubectl)):
        yield (
            f"these Secrets hold tokens from the old signing key (generation {current.trusted[0]}):"
            f" {format_names(old_secrets)}. Delete and recreate each Secret. Then give the new token to its clients"
        )
    if datetime.now(UTC) < (end := since + tokens.TOKEN_LIFETIME):
        yield (
            f"it is too early for the next key rotation step. Until {end.astimezone():%H:%M:%S}, clients"
            " may still use old tokens or a cached copy of the old public keys. Run this command again"
            " after that time"
        )
