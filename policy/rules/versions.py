"""Versions that Kubernetes supports. A policy does not see what ran before: the program refuses a skipped one."""

import re
from collections.abc import Iterator

from kube_ha.components.registry import Cloud
from kube_ha.policy import declared
from kube_ha.policy.resources import CONTROL_PLANE, Resource
from kube_ha.policy.rule import ALWAYS, Config, Severity, resource_rule
from kube_ha.settings import end_of_life
from kube_ha.settings.kubernetes_version import SKEW, VERSION, WORKERS, minor
from kube_ha.settings.stack import KUBERNETES_VERSIONS


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="Run make upgrade, or set kube-ha:allowEndOfLife. Local stacks are exempt.",
    levels=ALWAYS,
)
def kubernetes_gets_security_fixes(plane: Resource, config: Config) -> Iterator[str]:
    """A version past its end of life keeps every vulnerability that is found in it."""
    said = plane.properties
    if not declared.self_managed(plane) or said.text("cloud") == Cloud.LOCAL or said.flag(end_of_life.ALLOWED):
        return
    if (version := said.text(VERSION)) not in KUBERNETES_VERSIONS:
        yield f"has Kubernetes {version or 'of no version'}; set one of {', '.join(KUBERNETES_VERSIONS)}."
    elif why := end_of_life.ended(version, end_of_life.today()):
        yield f"has Kubernetes {why} {end_of_life.TO_STAY}"


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="Change versions with make upgrade, which takes control plane and workers in the right order.",
    levels=ALWAYS,
)
def workers_keep_the_version_skew(plane: Resource, config: Config) -> Iterator[str]:
    """Kubernetes supports no kubelet that is newer than an API server, or over three minor versions older."""
    servers, workers = versions = [plane.properties.text(key) for key in (VERSION, WORKERS)]
    known = all(re.fullmatch(r"\d+\.\d+\.\d+", one) for one in versions)
    if known and not 0 <= minor(servers)[1] - minor(workers)[1] <= SKEW:
        yield f"workers have {workers}; give them {servers} as API servers have, or up to {SKEW} minor versions less."
