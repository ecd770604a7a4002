"""Render the files with the user's settings for containerd and the kubelet."""

import base64
import json
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from kube_ha.control_plane.configuration import managed, user_files
from kube_ha.control_plane.configuration.problems import Problems
from kube_ha.node.kubernetes import host_configuration as paths
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings import component_tables
from kube_ha.settings.registries import ALL_REGISTRIES, DOCKER_HUB, RegistrySettings
from kube_ha.settings.stack import Settings


def shared_files(settings: Settings, trusted: str, problems: Problems) -> dict[str, str]:
    """Return the files that are the same on all nodes. `trusted` holds the user's CA certificates."""
    files = registry_files(settings.registries, problems)
    if variables := proxy_variables(settings):
        files[paths.CONTAINERD_ENVIRONMENT] = "".join(f"{name}={value}\n" for name, value in variables.items())
    if trusted:
        files[paths.TRUSTED_CERTIFICATES] = trusted
    return files


def proxy_variables(settings: Settings) -> dict[str, str]:
    proxy, network = settings.proxy, settings.network
    if not (proxy.http or proxy.https):
        return {}
    # The ranges of an existing network are not known here, so all private ranges count as the machines' own.
    machines = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10") if network.existing else ()
    own = ("localhost", "127.0.0.1", "169.254.0.0/16", ".svc", f".{network.dns_domain}", *network.ranges.values())
    return {
        **({"HTTP_PROXY": proxy.http} if proxy.http else {}),
        "HTTPS_PROXY": str(proxy.https or proxy.http),
        "NO_PROXY": ",".join(map(str, (*own, *machines, *proxy.no_proxy))),
    }


def registry_files(registries: Sequence[RegistrySettings], problems: Problems) -> dict[str, str]:
    """Return containerd's `hosts.toml` and CA for each registry, and the kubelet's logins."""
    files: dict[str, str] = {}
    by_host: dict[str, RegistrySettings] = {}
    for index, registry in enumerate(registries):
        if by_host.setdefault(registry.host, registry) is not registry:
            problems.add(f"registries[{index}].host", f"{registry.host} is listed twice. Merge the two entries")
        if registry.ca is not None:
            with problems.of(f"registries[{index}].ca"):
                files[f"{_folder(registry)}/ca.crt"] = user_files.certificates(registry.ca)
    for registry in by_host.values():
        # Without its own file, a registry would use the mirrors of `*`, and containerd would send them its login.
        if registry.mirrors or registry.ca or ALL_REGISTRIES in by_host:
            files[f"{_folder(registry)}/hosts.toml"] = _hosts_toml(registry, by_host)
    logins = {
        "https://index.docker.io/v1/" if registry.host == DOCKER_HUB else registry.host: {"auth": _login(registry)}
        for registry in registries
        if registry.username
    }
    return {**files, paths.LOGINS: json.dumps({"auths": logins})} if logins else files


def _hosts_toml(registry: RegistrySettings, by_host: Mapping[str, RegistrySettings]) -> str:
    lines = [f'ca = "{_folder(registry)}/ca.crt"'] if registry.ca else []
    for url in registry.mirrors:
        lines += [f"[host.{json.dumps(url)}]", 'capabilities = ["pull", "resolve"]']
        # containerd appends /v2 to a path, unless it is told that the path already is the root of the API.
        if "v2" in urlsplit(url).path.split("/"):
            lines.append("override_path = true")
        mirror = by_host.get(urlsplit(url).netloc.lower())
        if mirror and mirror.ca:
            lines.append(f'ca = "{_folder(mirror)}/ca.crt"')
        if mirror and mirror.username:
            # The kubelet passes only the login of the registry in the image's name.
            lines.append(f'header = {{ Authorization = "Basic {_login(mirror)}" }}')
    return "\n".join([*lines, ""])


def _folder(registry: RegistrySettings) -> str:
    return f"{paths.REGISTRIES}/{'_default' if registry.host == ALL_REGISTRIES else registry.host}"


def _login(registry: RegistrySettings) -> str:
    login = f"{registry.username}:{registry.password}"
    return UNKNOWN if UNKNOWN in login else base64.b64encode(login.encode()).decode()


def kubelet_fields(
    setting: str, fields: Mapping[str, Any], version: str, problems: Problems, cluster_gates: Mapping[str, bool]
) -> dict[str, Any]:
    """Return checked fields of KubeletConfiguration, without `apiVersion` and `kind`."""
    for name in fields:
        with problems.of(f"{setting}.{name}"):
            managed.reject("kubelet", name)
    checked: dict[str, Any] = {}
    with problems.of(setting):
        checked = component_tables.check_document("KubeletConfiguration", version, fields) if fields else {}
    gates = checked.get("featureGates") or {}
    for gate, enabled in gates.items():
        with problems.of(f"{setting}.featureGates.{gate}"):
            if "kubelet" not in component_tables.components_with_gate(
                version, gate, enabled, {**cluster_gates, **gates}
            ):
                raise ValueError("the kubelet does not have this feature gate. Move it to the `featureGates` setting")
    return {name: value for name, value in checked.items() if name not in paths.KUBELET_HEADER}


def merge(base: Mapping[str, Any], override: Mapping[str, Any]) -> dict[str, Any]:
    """Merge nested maps, as the kubelet merges its drop-in files. Any other value, such as a list, is replaced."""
    merged = dict(base)
    for key, value in override.items():
        both_are_maps = isinstance(value, Mapping) and isinstance(base.get(key), Mapping)
        merged[key] = merge(base[key], value) if both_are_maps else value
    return merged


def kubelet_files(fields: Mapping[str, Any]) -> dict[str, str]:
    content = json.dumps({**paths.KUBELET_HEADER, **fields}, sort_keys=True)
    return {paths.KUBELET_SETTINGS: content} if fields else {}
