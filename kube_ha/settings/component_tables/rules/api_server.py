"""Rules for the API server's audit, admission and authorization files, and for the kubeconfig of a webhook."""

import base64
import binascii
import re
from typing import Final

from kube_ha.node.configuration import FILES
from kube_ha.settings.component_tables.rules.authentication import check_expression
from kube_ha.settings.component_tables.rules.field import SUBDOMAIN, Field, unique

STAGES: Final = ("RequestReceived", "ResponseStarted", "ResponseComplete", "Panic")
MAX_WEBHOOK_SECONDS: Final = 30
MAX_CONDITIONS: Final = 64
MOUNTED: Final = (f"{FILES}/", "/etc/kubernetes/pki/", "/etc/ssl/certs/")
"""Directories in the pods of the API server and the controller manager. The scheduler has only the first."""


def check_audit_policy(policy: Field) -> None:
    for owner in (policy, *policy["rules"]):
        for stage in owner["omitStages"]:
            stage.one_of(*STAGES)
    for rule in policy["rules"]:
        rule["level"].one_of("None", "Metadata", "Request", "RequestResponse")
        urls = rule["nonResourceURLs"]
        urls.require(not (urls and (rule["resources"] or rule["namespaces"])), "needs a rule without resources")
        for url in urls:
            url.matches(r"\*|/[^*]*\*?", "* or a path that starts with / and has * only at its end")
        for resources in rule["resources"]:
            resources["group"].matches(rf"|\*|{SUBDOMAIN}", "an API group without a version, such as apps")
            names = resources["resourceNames"]
            names.require(resources["resources"] or not names, "needs `resources`")


def check_authorization(document: Field) -> None:
    authorizers = list(document["authorizers"])
    for authorizer in authorizers:
        authorizer["type"].one_of("Node", "RBAC", "Webhook", "AlwaysDeny")
        authorizer["name"].matches(SUBDOMAIN, "a name in lower case, such as rbac")
        webhook = authorizer["webhook"]
        if authorizer["type"].text == "Webhook":
            check_webhook(webhook.required())
        else:
            webhook.require(webhook.value is None, "is allowed only with the type Webhook")
    unique(authorizer["name"] for authorizer in authorizers)
    unique(authorizer["type"] for authorizer in authorizers if authorizer["type"].text != "Webhook")


def check_webhook(webhook: Field) -> None:
    timeout = webhook["timeout"]
    timeout.require(0 < timeout.seconds <= MAX_WEBHOOK_SECONDS, f"must be a duration of up to {MAX_WEBHOOK_SECONDS}s")
    for name in ("authorizedTTL", "unauthorizedTTL"):
        webhook[name].require(webhook[name].seconds >= 0, "must not be negative")
    webhook["subjectAccessReviewVersion"].one_of("v1", "v1beta1")
    webhook["failurePolicy"].one_of("NoOpinion", "Deny")
    expressions = [condition["expression"] for condition in webhook["matchConditions"]]
    webhook["matchConditionSubjectAccessReviewVersion"].one_of("v1", *([] if expressions else [""]))
    webhook["matchConditions"].require(len(expressions) <= MAX_CONDITIONS, f"can have at most {MAX_CONDITIONS} entries")
    for expression in expressions:
        expression.require(expression.text.strip(), "is required")
        check_expression(expression)
    unique(expressions)
    # The API server does not support InClusterConfig.
    webhook["connectionInfo"]["type"].one_of("KubeConfigFile")
    check_path(webhook["connectionInfo"]["kubeConfigFile"].required())


def check_path(path: Field) -> None:
    is_plain = re.fullmatch(r"[-\w./]*\w", path.text) and "/" not in path.text.partition(f"{FILES}/")[2]
    path.require(
        not path or (path.text.startswith(MOUNTED) and is_plain),
        f"names a file that the API server cannot read. Add the file to the `files` setting, and use {FILES}/NAME",
    )


def check_admission(document: Field) -> None:
    for plugin in document["plugins"]:
        name, configuration = plugin["name"].required().text, plugin["configuration"]
        check_path(plugin["path"])
        if name == "PodSecurity" and configuration.value is not None:
            check_pod_security(configuration)
        if name == "EventRateLimit" and configuration.value is not None:
            check_event_limits(configuration)


def check_fields(owner: Field, *known: str) -> None:
    owner.require(owner.value is None or isinstance(owner.value, dict), "must be a map")
    for name, field in owner.entries():
        field.require(name in known, f"does not exist. Use one of {', '.join(known)}")


def check_pod_security(configuration: Field) -> None:
    check_fields(configuration, "apiVersion", "kind", "defaults", "exemptions")
    versions = (f"pod-security.admission.config.k8s.io/{version}" for version in ("v1", "v1beta1", "v1alpha1"))
    configuration["apiVersion"].one_of(*versions)
    configuration["kind"].one_of("PodSecurityConfiguration")
    defaults, modes = configuration["defaults"], ("enforce", "audit", "warn")
    check_fields(defaults, *modes, *(f"{mode}-version" for mode in modes))
    for mode in modes:
        defaults[mode].one_of("", "privileged", "baseline", "restricted")
        defaults[f"{mode}-version"].matches(r"|latest|v1\.(0|[1-9][0-9]*)", "latest or a version such as v1.37")
    exemptions = configuration["exemptions"]
    check_fields(exemptions, "usernames", "runtimeClasses", "namespaces")
    for name, entries in exemptions.entries():
        for entry in entries:
            patterns = {"usernames": r"(?s).+", "runtimeClasses": SUBDOMAIN, "namespaces": rf"(?=[^.]+$){SUBDOMAIN}"}
            entry.matches(patterns[name], "a valid name, without wildcards")
        unique(entries)


def check_event_limits(configuration: Field) -> None:
    configuration["apiVersion"].one_of("eventratelimit.admission.k8s.io/v1alpha1")
    configuration["kind"].one_of("Configuration")
    for limit in configuration["limits"].required():
        limit["type"].one_of("Server", "Namespace", "User", "SourceAndObject")
        for name in ("qps", "burst"):
            value = limit[name].value
            limit[name].require(type(value) is int and value > 0, "must be a whole number above 0")


def check_kubeconfig(document: Field) -> None:
    """Check the context that client-go would select. An entry without a name has the name ""."""

    def named(section: str, name: Field) -> Field:
        entries = [entry for entry in document[f"{section}s"] if entry["name"].text == name.text]
        name.require(entries or not name, f"names no entry of `{section}s`")
        return entries[0][section] if entries else Field(None, (section,))

    for section in ("clusters", "contexts", "users"):
        unique(Field([entry["name"].text], (*entry.path, "name")) for entry in document[section])
    context = named("context", document["current-context"])
    cluster = named("cluster", context["cluster"])
    document["current-context"].require(cluster, "must select a context that names the webhook's cluster")
    cluster["server"].matches(r"(?i)(https?://)?[^\s/%]+(/([^\s%]|%[0-9a-f]{2})*)?", "the webhook's URL")
    cluster.exactly_one("certificate-authority", "certificate-authority-data", optional=True)
    user = next((entry["user"] for entry in document["users"] if entry["name"].text == context["user"].text), None)
    paths = [user[name] for name in ("client-certificate", "client-key", "tokenFile")] if user else []
    for path in (cluster["certificate-authority"], *paths):
        check_path(path)
    if data := cluster["certificate-authority-data"]:
        try:
            data.holds_certificates(base64.b64decode(data.text.replace("\n", ""), validate=True))
        except binascii.Error:
            data.require(None, "must be encoded in base64")
