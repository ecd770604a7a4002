"""A stack file's configuration, as the engine hands it to the program; also of a stack that is not there yet."""

import json
from typing import Any

from kube_ha.cli.component_engine import ComponentEngine
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.components.registry import CLOUDS, Cloud
from kube_ha.settings import state_secrets
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError, load


def of(engine: Engine, namespace: str) -> dict[str, str]:
    """Keys without this namespace → values; what is not text is JSON. Secrets are in the clear."""
    if isinstance(engine, ComponentEngine):
        return engine.config(namespace)
    said = state_secrets.read(engine.repository / "stacks" / f"Pulumi.{engine.stack}.yaml").get("config") or {}
    full = {key if ":" in key else f"{NAMESPACE}:{key}": value for key, value in said.items()}
    return {
        key.removeprefix(f"{namespace}:"): text(engine, key, value)
        for key, value in full.items()
        if key.startswith(f"{namespace}:")
    }


def provider(engine: Engine, cloud: Cloud) -> dict[str, str]:
    """The same of what a cloud's provider is told of: which account, and as whom."""
    return of(engine, CLOUDS[cloud].provider)


def text(engine: Engine, key: str, value: Any) -> str:
    """A value as the engine holds it."""
    if isinstance(value, str):
        return value
    written = json.dumps(value, ensure_ascii=False)
    return engine.read("config", "get", key, "--stack", engine.stack).strip() if '"secure":' in written else written


def settings(engine: Engine) -> Settings:
    """Those of the program.

    Raises:
        EngineError: they cannot be.
    """
    try:
        return load({f"{NAMESPACE}:{key}": value for key, value in of(engine, NAMESPACE).items()})
    except SettingsError as error:
        raise EngineError(f"stack {engine.stack}:\n{error}") from None
