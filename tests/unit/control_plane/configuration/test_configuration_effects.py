"""Tests of the cluster configuration that each setting produces."""

import base64
import json
import tomllib

import pytest
import yaml

from kube_ha.control_plane.configuration.build import UserConfiguration, build
from kube_ha.node.kubernetes import host_configuration as paths
from kube_ha.node.kubernetes.authentication import ANONYMOUS_PATHS
from tests.support.program.configuration import AUTHORIZERS, CA, CA_KEY, FILES, POLICY, WEBHOOK, configured, flags
from tests.support.program.stacks import settings_of

API_SERVER, MANAGER, SCHEDULER = "kube-apiserver", "kube-controller-manager", "kube-scheduler"
MINUTE, HOUR, DAY = 60, 3600, 86_400


def component(changes, part=API_SERVER):
    return configured(**changes).control_plane.component(part)


@pytest.mark.parametrize("stack", ["local-development", "local", "local-critical", "dev-aws", "small-aws", "prod-aws"])
def test_default_settings_configure_nothing(stack):
    assert build(settings_of(stack, podSecurity={}, overload={})) == UserConfiguration()


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        *(({"v": value}, {"v": ("2",)}) for value in (2, "2", 2.0, " 2\n", [2])),
        *(({name: 2}, {"v": ("2",)}) for name in ("--v", "-v", "\N{EN DASH}v", "\N{EM DASH}v", " v ")),
        *(([item], {"v": ("2",)}) for item in ("--v=2", "v=2", "--v 2", {"name": "v", "value": "2"}, {"v": 2})),
        *(([item], {"event-ttl": ("2h",)}) for item in ('--event-ttl="2h"', "--event-ttl '2h'")),
        *(({"profiling": value}, {"profiling": ("true",)}) for value in (True, "true", "True")),
        (["--profiling"], {"profiling": ("true",)}),
        ({"goaway-chance": 0.002}, {"goaway-chance": ("0.002",)}),
        ({"external-hostname": ""}, {"external-hostname": ("",)}),
        (
            {"runtime-config": {"api/all": True, "api/alpha": False}},
            {"runtime-config": ("api/all=true,api/alpha=false",)},
        ),
        (["--runtime-config=api/all=true"], {"runtime-config": ("api/all=true",)}),
        ({"api-audiences": ["a", "b"]}, {"api-audiences": ("a", "b")}),
        (["--api-audiences=a", "--api-audiences=b"], {"api-audiences": ("a", "b")}),
    ],
)
def test_flags_are_accepted_as_people_write_them(written, expected):
    assert component({"apiServer": {"extraArgs": written}}).flags == expected


@pytest.mark.parametrize(
    ("changes", "part", "flag", "expected"),
    [
        (
            flags(enable_admission_plugins="AlwaysPullImages"),
            API_SERVER,
            "enable-admission-plugins",
            "AlwaysPullImages,NodeRestriction",
        ),
        (flags(disable_admission_plugins="NodeRestriction"), API_SERVER, "enable-admission-plugins", ""),
        (flags("controllerManager", controllers="-ttl"), MANAGER, "controllers", "-ttl,*,bootstrapsigner,tokencleaner"),
        (
            flags("controllerManager", controllers="*,-tokencleaner"),
            MANAGER,
            "controllers",
            "*,-tokencleaner,bootstrapsigner",
        ),
    ],
)
def test_list_flags_add_to_kubeadms_items(changes, part, flag, expected):
    assert component(changes, part).flags[flag] == (expected,)


def test_feature_gate_reaches_only_the_components_that_have_it():
    common, not_scheduler = "MutablePVNodeAffinity", "ControllerManagerReleaseLeaderElectionLockOnExit"
    built = configured(featureGates={common: True, not_scheduler: "true"})
    assert built.control_plane.component(MANAGER).flags == {"feature-gates": (f"{not_scheduler}=true,{common}=true",)}
    assert built.control_plane.component(SCHEDULER).flags == {"feature-gates": (f"{common}=true",)}
    assert json.loads(built.worker_files[paths.KUBELET_SETTINGS])["featureGates"][common] is True


def test_certificate_names_are_normalized():
    built = configured(apiServer={"certSANs": ["K8s.Example.com.", "k8s.example.com", "*.a.example", " 10.0.0.1"]})
    assert built.control_plane.certificate_names == ("k8s.example.com", "*.a.example", "10.0.0.1")


def test_etcd_flags_and_quota_become_options():
    options = configured(etcd={"extraArgs": {"snapshot-count": "5000"}, "quotaGb": 3}).control_plane.etcd_options
    assert options == {"snapshot-count": 5000, "quota-backend-bytes": 3 * 1024**3}


@pytest.mark.parametrize(
    ("group", "key", "content", "part", "flag"),
    [
        ("apiServer", "auditPolicy", POLICY, API_SERVER, "audit-policy-file"),
        ("apiServer", "auditWebhook", WEBHOOK, API_SERVER, "audit-webhook-config-file"),
        ("apiServer", "admissionConfig", {"plugins": [{"name": "A"}]}, API_SERVER, "admission-control-config-file"),
        ("apiServer", "authenticationConfig", {"jwt": []}, API_SERVER, "authentication-config"),
        ("apiServer", "authorizationConfig", AUTHORIZERS, API_SERVER, "authorization-config"),
        ("scheduler", "config", {"parallelism": 4}, SCHEDULER, "config"),
    ],
)
def test_document_reaches_its_component_with_its_flag(group, key, content, part, flag):
    ((name, built),) = configured(**{group: {key: content}}).control_plane.components.items()
    ((file, text),) = built.files.items()
    assert (name, built.flags) == (part, {flag: (f"{FILES}/{file}",)})
    assert json.loads(text).items() >= content.items()


@pytest.mark.parametrize(
    "content",
    [
        yaml.dump(POLICY).encode(),
        yaml.dump(POLICY).replace("\n", "\r\n").encode("utf-8-sig"),
        yaml.dump(POLICY).encode("utf-16"),
        f"---\n{yaml.dump(POLICY)}---\n".encode(),
        json.dumps(POLICY, indent="\t").encode(),
        b"rules: [{level: Metadata}]",
    ],
)
def test_document_is_read_from_a_relative_path(content, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "policy").write_bytes(content)
    (text,) = component({"apiServer": {"auditPolicy": "policy"}}).files.values()
    assert json.loads(text) == POLICY


def test_authentication_keeps_health_checks_and_the_oidc_setting():
    own = {"anonymous": {"enabled": True, "conditions": [{"path": "/version"}, {"path": "/livez"}]}}
    username = {"username": {"claim": "sub", "prefix": "b:"}}
    issuer = {"issuer": {"url": "https://b.example", "audiences": ["b"]}, "claimMappings": username}
    changes = {
        "apiServer": {"authenticationConfig": {**own, "jwt": [issuer]}},
        "authentication": {"oidc": {"issuerUrl": "https://a.example", "clientId": "a"}},
    }
    (content,) = map(json.loads, component(changes).files.values())
    assert [entry["path"] for entry in content["anonymous"]["conditions"]] == [*ANONYMOUS_PATHS, "/version"]
    assert [entry["issuer"]["url"] for entry in content["jwt"]] == ["https://a.example", "https://b.example"]


def test_scheduler_configuration_keeps_the_kubeconfig():
    (text,) = component({"scheduler": {"config": {"clientConnection": {"qps": 9}}}}, SCHEDULER).files.values()
    assert json.loads(text)["clientConnection"] == {"qps": 9, "kubeconfig": "/etc/kubernetes/scheduler.conf"}


def test_only_the_component_that_uses_a_file_gets_it():
    contents = {"a.yaml": f"ca: {FILES}/b.pem", "b.pem": f"See {FILES}/a.yaml.", "c": "C", "d": "D"}
    built = configured(
        files=[{"name": name, "content": content} for name, content in contents.items()],
        apiServer={
            "extraArgs": {"tracing-config-file": f"{FILES}/a.yaml"},
            "admissionConfig": {"plugins": [{"name": "PodSecurity", "path": f"{FILES}/d"}]},
        },
        **flags("controllerManager", cloud_config=f"{FILES}/c"),
    )
    names = {part: item.files.keys() & contents.keys() for part, item in built.control_plane.components.items()}
    assert names == {API_SERVER: {"a.yaml", "b.pem", "d"}, MANAGER: {"c"}}
    assert not built.worker_files


def test_group_fields_are_merged_over_the_clusters_kubelet_fields():
    built = configured(
        kubelet={"kind": "KubeletConfiguration", "maxPods": "150", "kubeReserved": {"cpu": "1", "memory": "1Gi"}},
        workers=[{"name": "a"}, {"name": "b", "kubelet": {"kubeReserved": {"cpu": 2}}}],
    )
    common = {**paths.KUBELET_HEADER, "maxPods": 150, "kubeReserved": {"cpu": "1", "memory": "1Gi"}}
    assert built.control_plane.host_files == built.worker_files
    assert json.loads(built.worker_files[paths.KUBELET_SETTINGS]) == common
    assert {name: json.loads(files[paths.KUBELET_SETTINGS]) for name, files in built.group_files.items()} == {
        "b": {**common, "kubeReserved": {"cpu": "2", "memory": "1Gi"}}
    }


def test_registries_become_containerd_and_kubelet_files():
    mirrors = ["mirror.example:5000/", "http://10.0.0.1/v2/hub"]
    files = configured(
        registries=[
            {"host": "https://Index.Docker.io/", "mirrors": mirrors, "username": "me", "password": 'p:"é'},
            {"host": "mirror.example:5000", "ca": CA, "username": "robot", "password": "x"},
        ]
    ).worker_files
    ca, pull = f"{paths.REGISTRIES}/mirror.example:5000/ca.crt", {"capabilities": ["pull", "resolve"]}
    me, robot = (base64.b64encode(login.encode()).decode() for login in ('me:p:"é', "robot:x"))
    assert list(tomllib.loads(files[f"{paths.REGISTRIES}/docker.io/hosts.toml"])["host"].items()) == [
        ("https://mirror.example:5000", {**pull, "ca": ca, "header": {"Authorization": f"Basic {robot}"}}),
        ("http://10.0.0.1/v2/hub", {**pull, "override_path": True}),
    ]
    assert tomllib.loads(files[ca.replace("ca.crt", "hosts.toml")]) == {"ca": ca}
    assert files[ca] == CA
    assert json.loads(files[paths.LOGINS]) == {
        "auths": {"https://index.docker.io/v1/": {"auth": me}, "mirror.example:5000": {"auth": robot}}
    }


def test_registry_with_a_login_does_not_use_the_mirrors_for_other_registries():
    login = {"host": "private.example", "username": "a", "password": "b"}
    files = configured(registries=[{"host": "*", "mirrors": ["mirror.example"]}, login]).worker_files
    assert "mirror.example" in files[f"{paths.REGISTRIES}/_default/hosts.toml"]
    assert files[f"{paths.REGISTRIES}/private.example/hosts.toml"] == ""


@pytest.mark.parametrize(("url", "in_pod"), [("http://proxy.example:3128", True), ("http://a:b@proxy.example", False)])
def test_proxy_reaches_containerd_and_without_a_login_the_api_server(url, in_pod):
    built = configured(proxy={"http": url, "noProxy": "a.example, .b.example"}, network={"dnsDomain": "Corp.Local."})
    variables = dict(line.split("=", 1) for line in built.worker_files[paths.CONTAINERD_ENVIRONMENT].splitlines())
    assert variables["HTTP_PROXY"] == variables["HTTPS_PROXY"] == url
    direct = {"a.example", ".b.example", ".svc", ".corp.local", "10.77.0.0/16", "10.96.0.0/16", "10.244.0.0/16"}
    assert set(variables["NO_PROXY"].split(",")) >= direct
    assert built.control_plane.component(API_SERVER).environment == (variables if in_pod else {})


@pytest.mark.parametrize(
    "written", [CA, f"Subject: a\n{CA}{CA_KEY}", CA.replace("\n", "\r\n  "), CA.replace("\n", " ")]
)
def test_only_the_certificates_of_a_trusted_file_are_used(written):
    built = configured(trustedCertificates=[written])
    api_server = built.control_plane.component(API_SERVER)
    assert built.worker_files == {paths.TRUSTED_CERTIFICATES: CA}
    assert api_server.files[api_server.environment["SSL_CERT_FILE"].removeprefix(f"{FILES}/")] == CA


@pytest.mark.parametrize(
    ("backups", "tiers"),
    [
        ({"interval": "10m"}, [(10 * MINUTE, DAY), (15 * MINUTE, DAY), (HOUR, 7 * DAY), (DAY, 30 * DAY)]),
        ({"interval": "1h 30m"}, [(90 * MINUTE, 7 * DAY), (DAY, 30 * DAY)]),
        ({"retention": [{"every": "1w", "keep": "52w"}]}, [(15 * MINUTE, DAY), (7 * DAY, 364 * DAY)]),
        (
            {"interval": "1d", "retention": [{"every": "1h", "keep": "9d"}, {"every": "1d", "keep": "2d"}]},
            [(DAY, 9 * DAY)],
        ),
    ],
)
def test_backup_plan(backups, tiers):
    plan = configured(backups=backups).control_plane.snapshots
    assert [(tier.every_seconds, tier.for_seconds) for tier in plan.keep] == tiers
    assert plan.interval_seconds == tiers[0][0]


def test_the_scenarios_own_backup_plan_configures_nothing():
    assert configured(backups={"interval": "15m"}) == UserConfiguration()
