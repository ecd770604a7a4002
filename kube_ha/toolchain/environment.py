"""The environment in which `pulumi` typed by hand does the same as `make up`."""

import os
import shlex
import sys
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from kube_ha import sudo
from kube_ha.places import installed, project
from kube_ha.toolchain import cache, desk, plugins

REPOSITORY = project()
LOCAL_PASSPHRASE = "local"  # noqa: S105 - see variables()
NO_DOWNLOADS = "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION"
DEFAULT_CIDR = "10.77.0.0/16"
"""Default of `network.cidr`. The settings are too slow to import here; a test compares the two."""


def state(repository: Path = REPOSITORY) -> Path:
    """The folder of what belongs to this clone: Pulumi's state of its local stacks, their kubeconfigs, stand-ins."""
    return repository / ".state"


def variables(
    environ: Mapping[str, str] = os.environ, repository: Path = REPOSITORY, *, mocks: bool = True
) -> dict[str, str]:
    """Return the variables to set on top of `environ`, and create the state folder.

    With `mocks=False` the engine uses the official plugins even if the clone has mock providers.
    """
    state(repository).mkdir(mode=0o700, exist_ok=True)
    # The local cloud's provider: a clone's Pulumi.yaml says where it is, others find it on PATH.
    ours = [str(cache.bin_dir()), *([str(Path(sys.prefix) / "bin")] if installed() else [])]
    if (copies := sudo.user_tools(repository)).is_dir():
        ours.append(str(copies))
    others = [folder for folder in environ.get("PATH", "").split(os.pathsep) if folder and folder not in ours]
    mocks = mocks and plugins.standing_in(repository)
    result = {
        "PATH": os.pathsep.join([*ours, *others]),
        "PULUMI_HOME": str(plugins.own_home(repository) if mocks else plugins.shared_home()),
        "PULUMI_SKIP_UPDATE_CHECK": "true",
        # Otherwise the engine downloads the provider of every installed SDK: three clouds for any stack.
        "PULUMI_OPTION_SKIP_PLUGIN_PRE_INSTALL": "true",
        **without_proxy(environ, local_networks()),
    }
    if own_backend(environ.get("PULUMI_BACKEND_URL", "")):
        result["PULUMI_BACKEND_URL"] = f"file://{state(repository)}"
    # A known passphrase is as good as none. That is fine for the local stacks alone: their keys open a cluster on this
    # machine, and lie in a folder of its owner's beside the kubeconfig that says the same. Stacks of a real cloud take
    # a passphrase that only their owners know, or better the cloud's KMS as their secrets provider.
    if not {"PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"} & environ.keys():
        result["PULUMI_CONFIG_PASSPHRASE"] = LOCAL_PASSPHRASE
    if mocks:
        result[NO_DOWNLOADS] = "true"
    elif environ.get("PULUMI_HOME") == str(plugins.own_home(repository)):  # An earlier `make env` had set it.
        result[NO_DOWNLOADS] = "false"
    return result


def without_proxy(environ: Mapping[str, str], networks: Iterable[str]) -> dict[str, str]:
    """Return `NO_PROXY` extended by loopback and `networks`, in both spellings; nothing if no proxy is set."""
    if not any(environ.get(name) or environ.get(name.lower()) for name in ("HTTPS_PROXY", "HTTP_PROXY")):
        return {}
    listed = [host.strip() for name in ("NO_PROXY", "no_proxy") for host in environ.get(name, "").split(",")]
    if "*" in listed:
        return {}
    hosts = ",".join(dict.fromkeys(filter(None, [*listed, "localhost", "127.0.0.1", *networks])))
    return {"NO_PROXY": hosts, "no_proxy": hosts}


def local_networks() -> Iterator[str]:
    """Yield the address range of every local stack file. A proxy cannot reach these addresses."""
    for file in sorted(desk.STACKS.glob("Pulumi.*.yaml")):
        stack = file.name.removeprefix("Pulumi.").removesuffix(".yaml")
        if desk.is_local(stack):
            network = desk.setting(stack, "network")
            yield str(network.get("cidr", DEFAULT_CIDR)) if isinstance(network, dict) else DEFAULT_CIDR


def own_backend(url: str) -> bool:
    """Whether the backend is ours to set: none is set, or that of a clone (this one, or one entered before)."""
    return not url or (url.startswith("file://") and url.rstrip("/").endswith("/.state"))


def exports(values: Mapping[str, str]) -> str:
    """Lines for `eval` in any POSIX shell."""
    return "\n".join(f"export {name}={shlex.quote(value)}" for name, value in values.items())
