"""Valid configuration files, and a generator that changes them in the ways in which people get them wrong."""

import copy
from functools import reduce
from operator import getitem

from kube_ha.node.configuration import FILES

WEBHOOK = {
    "clusters": [{"name": "hook", "cluster": {"server": "https://127.0.0.1:9/review"}}],
    "users": [{"name": "api", "user": {"token": "t"}}],
    "contexts": [{"name": "hook", "context": {"cluster": "hook", "user": "api"}}],
    "current-context": "hook",
}
VALID = {
    "apiServer.auditWebhook": WEBHOOK,
    "apiServer.auditPolicy": {
        "omitStages": ["RequestReceived"],
        "rules": [
            {"level": "None", "nonResourceURLs": ["/healthz*"], "omitStages": ["Panic"]},
            {"level": "Request", "resources": [{"group": "apps", "resources": ["jobs"], "resourceNames": ["a"]}]},
        ],
    },
    "apiServer.admissionConfig": {
        "plugins": [{"name": "PodSecurity", "configuration": {
            "apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
            "defaults": {"enforce": "baseline", "enforce-version": "latest", "warn": "restricted"},
            "exemptions": {"namespaces": ["kube-system"], "usernames": ["admin"], "runtimeClasses": ["kata"]},
        }}],
    },
    "apiServer.authenticationConfig": {
        "jwt": [{
            "issuer": {
                "url": "https://127.0.0.1:9/a", "discoveryURL": "https://127.0.0.1:9/b", "audiences": ["x", "y"],
                "audienceMatchPolicy": "MatchAny",
            },
            "claimValidationRules": [{"claim": "hd", "requiredValue": "v"}, {"expression": "true", "message": "m"}],
            "claimMappings": {
                "username": {"claim": "sub", "prefix": ""}, "groups": {"expression": "claims.roles"},
                "uid": {"claim": "sid"}, "extra": [{"key": "example.com/team", "valueExpression": "claims.team"}],
            },
            "userValidationRules": [{"expression": "!user.username.startsWith('system:')"}],
        }],
    },
    "apiServer.authorizationConfig": {
        "authorizers": [
            {"type": "Node", "name": "node"}, {"type": "RBAC", "name": "rbac"},
            {"type": "Webhook", "name": "hook", "webhook": {
                "timeout": "3s", "authorizedTTL": "30s", "subjectAccessReviewVersion": "v1", "failurePolicy": "Deny",
                "matchConditionSubjectAccessReviewVersion": "v1", "matchConditions": [{"expression": "true"}],
                "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": f"{FILES}/hook"},
            }},
        ],
    },
    "scheduler.config": {
        "parallelism": 8, "percentageOfNodesToScore": 50, "podInitialBackoffSeconds": 2, "podMaxBackoffSeconds": 20,
        "profiles": [
            {"schedulerName": "default-scheduler"},
            {"schedulerName": "packed", "plugins": {"score": {"enabled": [{"name": "ImageLocality", "weight": 2}]}},
             "pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}]},
        ],
    },
    "kubelet": {
        "maxPods": 50, "imageGCHighThresholdPercent": 70, "imageGCLowThresholdPercent": 60, "containerLogMaxFiles": 3,
        "shutdownGracePeriod": "30s", "shutdownGracePeriodCriticalPods": "10s", "imageMaximumGCAge": "1h",
        "serializeImagePulls": False, "maxParallelImagePulls": 4, "topologyManagerPolicy": "best-effort",
        "enforceNodeAllocatable": ["pods", "kube-reserved"], "kubeReservedCgroup": "/kube", "registryPullQPS": 5,
    },
}  # fmt: skip

NUMBERS = (-1, 0, 1, 65, 101)
DURATIONS = ("0s", "-1s", "500ms", "31s", "2m")
URL_ENDINGS = ("/", "?p=signin", "?", "#top", "/%zz", "/%2F", "/a")


def paths(value, path=()):
    children = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for name, child in children:
        yield (*path, name)
        yield from paths(child, (*path, name))


def mutate(document, random):
    """Return a copy of the document with one field removed, repeated or changed."""
    result = copy.deepcopy(document)
    *parents, name = random.choice(list(paths(result)))
    parent = reduce(getitem, parents, result)
    if random.random() < 0.3 or isinstance(parent[name], dict):
        if isinstance(parent, list) and random.random() < 0.5:
            parent.append(parent[name])
        else:
            del parent[name]
    else:
        parent[name] = random.choice(variations(name, parent[name]))
    return result


def variations(name, value):
    if isinstance(value, int):
        return [not value] if isinstance(value, bool) else NUMBERS
    if isinstance(value, list):
        return [[], value * 2]
    if str(name).lower().endswith("expression"):
        # The preview does not compile CEL, so only its brackets and quotes are varied.
        return ["", f"({value})", f"({value}", f"{value} + 'a"]
    if value.startswith("https://"):
        wrong_starts = (value.replace("https://", start) for start in ("http://", "https://u:p@", "HTTPS://", ""))
        return [*(value + ending for ending in URL_ENDINGS), *wrong_starts]
    if value[:1].isdigit():
        return DURATIONS
    return ["", value.upper(), value.lower(), f"{value}/v1", f"*{value}", f"{value} ", "k8s.io/a"]
