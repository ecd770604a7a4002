"""Helpers for downloading the machines' binaries during a Pulumi run.

This module also prevents real cloud stacks from using development replacements for official downloads. These are tools
built from source, locally built images and mock providers.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pulumi

from kube_ha.platforms.registry import CLOUDS, Cloud
from kube_ha.pulumi_sdk import MockMonitor, get_monitor
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError
from kube_ha.toolchain import progress
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.machines.artifacts import MissingArtifactsError
from kube_ha.toolchain.tools import plugins, substitutes
from kube_ha.toolchain.tools.install_method import InstallMethodError


@contextmanager
def show_progress() -> Iterator[None]:
    """Show download and build progress in Pulumi's output.

    Raises:
        RunError: A file or tool is unavailable. The message lists the failed attempts to get it, or the command to
            build it.
    """
    try:
        with progress.redirect_to(lambda message: pulumi.log.info(message, ephemeral=True), pulumi.warn):
            yield
    except (MissingArtifactsError, MissingToolError, InstallMethodError) as error:
        raise pulumi.RunError(str(error)) from None


def is_mocked() -> bool:
    return isinstance(get_monitor(), MockMonitor)


def is_real_update() -> bool:
    """Return whether this Pulumi run changes real resources. Previews and unit tests do not."""
    return not pulumi.runtime.is_dry_run() and not is_mocked()


def needs_files(*, is_deployed: bool = False) -> bool:
    """Return whether this Pulumi run must download the machines' binaries.

    Args:
        is_deployed: Whether the state may hold the files as Pulumi assets. Then a preview needs the files too, because
            the provider opens each asset before it compares the asset with the state.
    """
    return not is_mocked() if is_deployed else is_real_update()


def substitutes_allowed(settings: Settings) -> bool:
    """Return whether a stack may use mock providers, locally built images, and tools built from source."""
    emulated = is_mocked() or plugins.is_mock(pulumi_home(), CLOUDS[settings.cloud].provider)
    return settings.cloud is Cloud.LOCAL or settings.allow_substitutes or emulated


def refuse_mock_providers(settings: Settings) -> None:
    mocks = [name for name in plugins.NAMES if plugins.is_mock(pulumi_home(), name)]
    if mocks and not substitutes_allowed(settings):
        raise SettingsError(
            f"PULUMI_HOME={pulumi_home()} has mock providers ({', '.join(mocks)}). Mock providers are for"
            " tests and must not generate the keys of a cloud stack. To use the real providers, deploy with"
            " `kube-ha up`, or run Pulumi in a shell where you have not run `kube-ha env`. To allow mock"
            f" providers anyway, set `{NAMESPACE}:{substitutes.SETTING}: true`"
        )


def pulumi_home() -> Path:
    return Path(os.environ.get("PULUMI_HOME") or Path.home() / ".pulumi")
