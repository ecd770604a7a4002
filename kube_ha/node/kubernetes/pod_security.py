"""Render the cluster's default Pod Security level for the API server's admission plugin."""

import json
from typing import Any, Final

from kube_ha.node.base.machine import PodSecurity
from kube_ha.node.configuration import FILES, Component, Configuration, Overload, Part, document_name

PLUGIN: Final = "PodSecurity"
FLAG: Final = "admission-control-config-file"
SYSTEM: Final = "kube-system"
"""Namespace that is always exempt, because the control plane, kube-proxy and the storage drivers need their nodes."""


def plugin(default: PodSecurity) -> dict[str, Any]:
    """Return the entry for an AdmissionConfiguration.

    Only pods are refused. The mode `warn` tells the author of a Deployment at once that its pods will be.
    """
    configuration = {
        "apiVersion": "pod-security.admission.config.k8s.io/v1",
        "kind": "PodSecurityConfiguration",
        "defaults": dict.fromkeys(("enforce", "warn", "audit"), default.level),
        "exemptions": {
            "namespaces": sorted({SYSTEM, *default.namespaces}),
            "runtimeClasses": sorted(set(default.runtime_classes)),
            "usernames": sorted(set(default.users)),
        },
    }
    return {"name": PLUGIN, "configuration": configuration}


def render(default: PodSecurity) -> str:
    """Render an AdmissionConfiguration that has no other plugin."""
    document = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration"}
    return json.dumps({**document, "plugins": [plugin(default)]}, indent=1)


def first_configuration(default: PodSecurity | None, *, protect: bool = False) -> Configuration:
    """Return the configuration that machines use until a first revision works.

    A new cluster thus enforces its level from the start, and needs no restart of its API servers for that.
    """
    if default is None:
        return Configuration(overload=Overload(protect=protect))
    name = document_name(FLAG)
    component = Component(flags={FLAG: (f"{FILES}/{name}",)}, files={name: render(default)})
    return Configuration(components={Part.API_SERVER.value: component}, overload=Overload(protect=protect))
