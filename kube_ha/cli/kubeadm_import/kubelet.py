"""Convert a KubeletConfiguration and `kubeletExtraArgs` to the `kubelet` setting."""

from typing import Any, Final

from kube_ha.cli.kubeadm_import import flags
from kube_ha.cli.kubeadm_import.plan import Plan, require_literal
from kube_ha.control_plane.configuration import managed
from kube_ha.settings.component_tables import check_document, names, tables
from kube_ha.settings.network import DEFAULT_DNS_DOMAIN

KIND: Final = "KubeletConfiguration"
RENAMED: Final = {
    "anonymous-auth": "authentication.anonymous.enabled",
    "authentication-token-webhook": "authentication.webhook.enabled",
    "authentication-token-webhook-cache-ttl": "authentication.webhook.cacheTTL",
    "authorization-mode": "authorization.mode",
    "authorization-webhook-cache-authorized-ttl": "authorization.webhook.cacheAuthorizedTTL",
    "authorization-webhook-cache-unauthorized-ttl": "authorization.webhook.cacheUnauthorizedTTL",
    "client-ca-file": "authentication.x509.clientCAFile",
    "contention-profiling": "enableContentionProfiling",
    "event-qps": "eventRecordQPS",
    "image-gc-high-threshold": "imageGCHighThresholdPercent",
    "image-gc-low-threshold": "imageGCLowThresholdPercent",
    "kube-api-content-type": "contentType",
    "log-flush-frequency": "logging.flushFrequency",
    "logging-format": "logging.format",
    "manifest-url": "staticPodURL",
    "manifest-url-header": "staticPodURLHeader",
    "minimum-image-ttl-duration": "imageMinimumGCAge",
    "pod-manifest-path": "staticPodPath",
    "pod-max-pids": "podPidsLimit",
    "registry-qps": "registryPullQPS",
    "reserved-cpus": "reservedSystemCPUs",
    "rotate-server-certificates": "serverTLSBootstrap",
    "v": "logging.verbosity",
}
"""Fields of the flags whose names differ in more than case and dashes (cmd/kubelet/app/options in Kubernetes)."""
DEFAULTS: Final = {
    "authentication.anonymous.enabled": "false", "authentication.webhook.enabled": "true",
    "authentication.x509.clientCAFile": "/etc/kubernetes/pki/ca.crt", "authorization.mode": "Webhook",
    "cgroupDriver": "systemd", "clusterDomain": DEFAULT_DNS_DOMAIN, "healthzBindAddress": "127.0.0.1",
    "healthzPort": "10248", "port": "10250", "rotateCertificates": "true", "serverTLSBootstrap": "true",
    "staticPodPath": "/etc/kubernetes/manifests", "logging.flushFrequency": "0", "logging.verbosity": "0",
    "logging.options.json.infoBufferSize": "0", "logging.options.text.infoBufferSize": "0",
}  # fmt: skip
"""Values that kubeadm writes, or that kube-ha uses anyway. A duration of 0s also selects the default."""
ONE_NODE: Final = "kube-ha sets it for each machine, so leave it out"
REASONS: Final = {
    **dict.fromkeys(
        ("resolvConf", "volumePluginDir", "imageServiceEndpoint", "authentication.x509.clientCAFile", "kubeletCgroups",
         "systemCgroups", "kubeReservedCgroup", "systemReservedCgroup", "cgroupRoot"),
        "it names a path on the old machines. Add it to `kubelet` only if your machine image has that path",
    ),
    **dict.fromkeys(("address", "podCIDR", "node-ip", "hostname-override"), ONE_NODE),
    "clusterDNS": "kube-ha uses the tenth address of `network.serviceCidr`. Add it to `kubelet` only if you run"
    " another DNS server",
    "staticPodURLHeader": "headers may hold secrets, so they are not printed. Set it by hand if you need it",
    "node-labels": "use `workers[N].labels`. Control plane nodes have no labels of your own",
    "cloud-provider": flags.CLOUD,
    "cloud-config": flags.CLOUD,
}  # fmt: skip


def _shapes(plan: Plan) -> dict[str, Any]:
    return dict(tables.load("Kubernetes", plan.version)["documents"][KIND]["kubelet.config.k8s.io/v1beta1"])


def convert_document(plan: Plan, label: str, fields: dict[str, Any], parent: tuple[str, ...] = ()) -> None:
    for key, value in fields.items():
        path = (*parent, str(key))
        if path[0] in ("authentication", "authorization", "logging") and isinstance(value, dict) and value:
            convert_document(plan, f"{label}.{key}", value, path)
        else:
            with plan.of(f"{label}.{key}"):
                _field(plan, f"{label}.{key}", path, value)


def convert_flags(plan: Plan, label: str, raw: Any) -> None:
    shapes = _shapes(plan)
    by_letters = {names.letters(name): name for name in shapes}
    for name, values in flags.read(plan, label, raw).items():
        with plan.of(f"{label}.{name}"):
            path = RENAMED.get(name) or by_letters.get(names.letters(name))
            if path is None:
                raise ValueError(REASONS.get(name, f"kube-ha passes only fields of {KIND}, and this flag has none"))
            value: Any = values[-1]
            if isinstance(shapes.get(path), dict):
                value = flags.pairs(values, "<" if path in ("evictionHard", "evictionSoft") else "=")
            elif isinstance(shapes.get(path), list):
                value = [item.strip() for item in ",".join(values).split(",") if item]
            if value in ("", {}, [], "0s"):
                raise ValueError(f"an empty or zero flag can differ from an empty field. Set `kubelet.{path}` by hand")
            _field(plan, f"{label}.{name}", tuple(path.split(".")), value)


def _field(plan: Plan, field: str, path: tuple[str, ...], value: Any) -> None:
    name = ".".join(path)
    # An empty list or map turns these two features off, and an empty resolvConf turns off the host's resolver.
    is_empty = value in ("", {}, []) and name not in ("enforceNodeAllocatable", "evictionHard", "resolvConf")
    if is_empty or value in (None, DEFAULTS.get(name)) or (value == "0s" and path[0] in _shapes(plan)):
        plan.defaults.append(field)
        return
    if name in REASONS:
        raise ValueError(REASONS[name])
    if name == "featureGates" and isinstance(value, dict):
        flags.feature_gates(plan, field, value)
        return
    require_literal(value)
    if name == "clusterDomain":
        plan.carry(field, ("network", "dnsDomain"), value)
        return
    managed.reject("kubelet", path[0])
    for key in reversed(path):
        value = {key: value}
    value = check_document(KIND, plan.version, value)
    for key in path:
        value = value[key]
    plan.carry(field, ("kubelet", *path), value)
