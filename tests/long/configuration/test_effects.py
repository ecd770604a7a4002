"""Each setting has its effect in the running components of a one-node stack with a worker."""

import base64
import json
import socket
import ssl
import time
from dataclasses import dataclass
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from kube_ha.local.clients.client import Client
from kube_ha.node.keys.certificates import Request, issue, parse_ca
from tests.support.agent.cas import ca_secret
from tests.support.machines import clone as clones
from tests.support.machines import outside_services, pods
from tests.support.machines.configuring import edit, flags, processes, update
from tests.support.machines.outside_services import LOGIN, PRIVATE_PORT, PROXY_PORT, TRUSTED_PORT
from tests.support.machines.stack import Stack, eventually

pytestmark = pytest.mark.timeout(2400)

NODE, WORKER, ADDRESS = "master-1", "worker-general-1", "10.200.1.21"
PRIVATE, TRUSTED = f"{ADDRESS}:{PRIVATE_PORT}", f"{ADDRESS}:{TRUSTED_PORT}"
FOLDER, FILES, GATE = "/var/lib/outside", "/etc/kubernetes/files", "MutablePVNodeAffinity"
CAS = {port: parse_ca(ca_secret(f"ca-{port}"), "ca") for port in (PRIVATE_PORT, TRUSTED_PORT)}
PRIVATE_CA = CAS[PRIVATE_PORT].certificate.decode()
SIGNING_KEY = rsa.generate_private_key(65537, 2048)
WEBHOOK_TOKEN = "the-webhook-token"  # noqa: S105


def encoded(content):
    return base64.urlsafe_b64encode(content).rstrip(b"=").decode()


def webhook(path):
    cluster = {"server": f"https://{PRIVATE}{path}", "certificate-authority": f"{FILES}/private-ca.pem"}
    return json.dumps(
        {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "a", "cluster": cluster}],
            "users": [{"name": "a", "user": {"token": WEBHOOK_TOKEN}}],
            "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "current-context": "a",
        }
    )


def issuer(host, prefix, **extra):
    claims = {"username": {"claim": "sub", "prefix": prefix}}
    return {"issuer": {"url": f"https://{host}", "audiences": ["kubernetes"], **extra}, "claimMappings": claims}


POD_SECURITY = {
    "apiVersion": "pod-security.admission.config.k8s.io/v1",
    "kind": "PodSecurityConfiguration",
    "defaults": {"enforce": "baseline"},
    "exemptions": {"namespaces": ["kube-system", "default"]},
}
AUTHORIZER = {
    "timeout": "3s",
    "subjectAccessReviewVersion": "v1",
    "failurePolicy": "NoOpinion",
    "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": f"{FILES}/authorizer.json"},
}
RUNTIMES = 'plugins."io.containerd.cri.v1.runtime".containerd'
SETTINGS = {
    "apiServer": {
        "extraArgs": [{"name": "audit-webhook-batch-max-wait", "value": "1s"}],
        "certSANs": ["k8s.example.com"],
        "auditPolicy": "audit.yaml",
        "admissionConfig": {"plugins": [{"name": "PodSecurity", "configuration": POD_SECURITY}]},
        "authenticationConfig": {
            "jwt": [issuer(PRIVATE, "a:", certificateAuthority=PRIVATE_CA), issuer(TRUSTED, "b:")]
        },
        "authorizationConfig": {
            "authorizers": [
                {"type": "Node", "name": "node"},
                {"type": "RBAC", "name": "rbac"},
                {"type": "Webhook", "name": "guests", "webhook": AUTHORIZER},
            ]
        },
    },
    "controllerManager": {"extraArgs": {"cluster-signing-duration": "100h"}},
    "scheduler": {"config": {"profiles": [{"schedulerName": "default-scheduler"}, {"schedulerName": "second"}]}},
    "etcd": {"extraArgs": {"metrics": "extensive"}, "quotaGb": 2},
    "featureGates": {GATE: True},
    "files": [{"name": "private-ca.pem", "content": PRIVATE_CA}, {"name": "authorizer.json"}],
    "kubelet": {"maxPods": "77", "cpuManagerPolicy": "none"},
    "workers": [
        {
            "name": "general",
            "count": 1,
            "kubelet": {"maxPods": 55, "cpuManagerPolicy": "static"},
            "containerd": f'[{RUNTIMES}.runtimes.second]\nruntime_type = "io.containerd.runc.v2"',
        }
    ],
    "registries": [
        {"host": PRIVATE, "ca": PRIVATE_CA, "username": LOGIN[0]},
        {"host": TRUSTED, "username": LOGIN[0]},
        {"host": "mirrored.invalid", "mirrors": [f"https://{PRIVATE}"]},
    ],
    "proxy": {"http": f"http://{ADDRESS}:{PROXY_PORT}"},
    "trustedCertificates": [CAS[TRUSTED_PORT].certificate.decode()],
    "backups": {"interval": "1m"},
    "scheduleOnControlPlane": True,
}
SECRETS = {
    "apiServer.auditWebhook": webhook("/audit"),
    "files[1].content": webhook("/authorize"),
    "registries[0].password": LOGIN[1],
    "registries[1].password": LOGIN[1],
}


@dataclass
class Configured:
    stack: Stack
    boots: dict
    output: str


@pytest.fixture(scope="module")
def configured(clone, bring_up):
    network = {"cidr": clones.WORKERS.cidr, "dnsDomain": "corp.example"}
    edit(Stack(clones.WORKERS, clone), network=network)
    with bring_up(clones.WORKERS) as stack:
        start_outside_services(stack)
        (clone / "audit.yaml").write_bytes(b"\xef\xbb\xbfrules:\r\n- level: Request\r\n  namespaces: [audited]\r\n")
        boots = stack.incarnations()
        edit(stack, **SETTINGS)
        for setting, value in SECRETS.items():
            stack.pulumi("config", "set", "--secret", "--path", f"kube-ha:{setting}", value)
        yield Configured(stack, boots, stack.up().output)


@pytest.fixture
def stack(configured):
    return configured.stack


def start_outside_services(stack):
    numbers = SIGNING_KEY.public_key().public_numbers()
    key = {"kty": "RSA", "alg": "RS256", "e": "AQAB", "n": encoded(numbers.n.to_bytes(256, "big"))}
    files = {"keys.json": json.dumps({"keys": [key]}), "run.py": Path(outside_services.__file__).read_text()}
    for port, ca in CAS.items():
        pair = issue(ca, Request("outside", addresses=(ADDRESS,), server=True))
        files[f"{port}.pem"] = (pair.certificate + pair.key).decode()
    for name, text in files.items():
        stack.injector.run(NODE, "sh", "-c", f'mkdir -p {FOLDER}; printf %s "$0" > {FOLDER}/{name}', text)
    stack.injector.run(NODE, "systemd-run", "python3", f"{FOLDER}/run.py", FOLDER, ADDRESS)


def wait_for_request(stack, text):
    def requests():
        return stack.injector.run(NODE, "cat", f"{FOLDER}/requests")

    eventually(lambda: text in requests(), requests, 120)


def kubelet(stack, node):
    return json.loads(stack.kubectl("get", f"--raw=/api/v1/nodes/{node}/proxy/configz"))["kubeletconfig"]


def create(stack, path, body):
    (file := stack.clone / "request.json").write_text(json.dumps(body))
    return json.loads(stack.kubectl("create", f"--raw={path}", f"--filename={file}"))


def test_no_machine_is_replaced_and_another_update_changes_nothing(configured):
    assert configured.stack.incarnations() == configured.boots
    configured.stack.pulumi("preview", "--expect-no-changes")


def test_certificate_has_the_users_names(stack):
    ca = stack.injector.run(NODE, "cat", "/etc/kubernetes/pki/ca.crt")
    for name in ("k8s.example.com", "kubernetes.default.svc.corp.example"):
        with socket.create_connection((ADDRESS, 6443), 30) as connection:
            assert ssl.create_default_context(cadata=ca).wrap_socket(connection, server_hostname=name).getpeercert()


def test_audit_webhook_gets_the_events_of_the_users_policy(stack):
    stack.kubectl("get", "secrets", "--namespace=audited")
    wait_for_request(stack, "POST /audit?timeout=30s Request /api/v1/namespaces/audited/secrets")


def test_admission_configuration_applies(stack):
    stack.kubectl("create", "namespace", "strict")
    eventually(lambda: "default" in stack.kubectl("get", "serviceaccounts", "--namespace=strict"), str, 60)
    refusal = stack.kubectl("run", "root", "--image=x", "--privileged", "--namespace=strict", fails=True)
    assert 'violates PodSecurity "baseline' in refusal


@pytest.mark.parametrize(("host", "user"), [(PRIVATE, "a:kim"), (TRUSTED, "b:kim")])
def test_tokens_of_two_issuers_with_private_cas_are_accepted(stack, host, user):
    claims = {"iss": f"https://{host}", "aud": "kubernetes", "sub": "kim", "exp": int(time.time()) + 600}
    signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims))
    token = f"{signed}.{encoded(SIGNING_KEY.sign(signed.encode(), padding.PKCS1v15(), hashes.SHA256()))}"
    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}}
    status = create(stack, "/apis/authentication.k8s.io/v1/tokenreviews", review)["status"]
    assert status.get("user", {}).get("username") == user, status


def test_authorization_webhook_decides(stack):
    stack.kubectl("auth", "can-i", "list", "pods", "--as=guest")
    stack.kubectl("auth", "can-i", "list", "pods", "--as=stranger", fails=True)


def test_second_scheduler_profile_places_a_pod_on_the_control_plane_node(stack):
    placement = {"schedulerName": "second", "nodeSelector": {"kubernetes.io/hostname": NODE}}
    program = "import socket; print(socket.gethostbyname('kubernetes.default.svc.corp.example'))"
    spec = {**placement, "restartPolicy": "OnFailure", **pods.python_spec("-c", program)}
    stack.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "placed"}, "spec": spec})
    eventually(lambda: "10.96.0.1" in stack.kubectl("logs", "placed"), lambda: stack.kubectl("describe", "pods"), 180)


def test_controller_manager_and_etcd_run_with_their_flags(stack):
    assert "--cluster-signing-duration=100h" in flags(stack, NODE, "kube-controller-manager")
    metrics = stack.injector.run(NODE, "curl", "--silent", "http://127.0.0.1:2381/metrics")
    assert "grpc_server_handling_seconds_bucket" in metrics
    assert "etcd_server_quota_backend_bytes 2.147483648e+09" in metrics


def test_feature_gate_is_enabled(stack):
    lines = [line for line in stack.kubectl("get", "--raw=/metrics").splitlines() if f'name="{GATE}"' in line]
    assert [line.split()[-1] for line in lines] == ["1"]
    assert kubelet(stack, NODE)["featureGates"] == kubelet(stack, WORKER)["featureGates"] == {GATE: True}


def test_kubelets_have_their_fields_and_only_workers_reserve_cpu(stack):
    node, worker = kubelet(stack, NODE), kubelet(stack, WORKER)
    assert (node["maxPods"], worker["maxPods"], worker["cpuManagerPolicy"]) == (77, 55, "static")
    assert worker["clusterDomain"] == "corp.example"
    assert (worker["kubeReserved"].keys(), node["kubeReserved"].keys()) == ({"cpu", "memory"}, {"memory"})
    assert stack.kubectl("get", "node", WORKER, "--output=jsonpath={.status.allocatable.cpu}").endswith("m")


def test_only_the_groups_workers_have_its_container_runtime(stack):
    def handlers(node):
        return stack.kubectl("get", "node", node, "--output=jsonpath={.status.runtimeHandlers[*].name}").split()

    eventually(lambda: "second" in handlers(WORKER), stack.problems, 120)
    assert "second" not in handlers(NODE)


@pytest.mark.parametrize("node", [NODE, WORKER])
@pytest.mark.parametrize("registry", [PRIVATE, TRUSTED, "mirrored.invalid", "proxied.invalid"])
def test_images_come_from_the_users_registries(stack, node, registry):
    name = f"{node}-{registry}".replace(":", "-").replace(".", "-")
    overrides = json.dumps({"spec": {"nodeName": node}})
    stack.kubectl("run", name, f"--image={registry}/empty:{node}", "--restart=Never", f"--overrides={overrides}")

    def events():
        return stack.kubectl("events", f"--for=pod/{name}")

    if registry == "proxied.invalid":
        # The proxy refuses every request.
        eventually(lambda: "Forbidden" in events(), events, 120)
        wait_for_request(stack, "CONNECT proxied.invalid:443")
    else:
        eventually(lambda: "Successfully pulled" in events(), events, 120)
    stack.kubectl("delete", "pod", name, "--wait=false")


def test_the_kubelet_asks_the_ecr_provider_for_a_login(stack):
    """Only AWS enables the provider, so this test does. The pull itself ends at the test's proxy."""
    aws = f'#!/bin/sh\necho "$@" | tee {FOLDER}-aws\n'
    setup = (
        "import pathlib, sys; sys.path.append('/opt/kube-ha/agent');"
        "from kube_ha.node.kubernetes.host_configuration import enable_ecr, restart, write;"
        "write(pathlib.Path('/opt/kube-ha/bin/aws'), sys.argv[1], 0o755);"
        "enable_ecr(pathlib.Path('/')); print(restart('kubelet'))"
    )
    assert stack.injector.run(WORKER, "python3", "-c", setup, aws, timeout=180).strip() == "None"
    image = "123456789012.dkr.ecr.eu-west-1.amazonaws.com/shop:1"
    stack.kubectl("run", "ecr", f"--image={image}", f"--overrides={json.dumps({'spec': {'nodeName': WORKER}})}")
    eventually(lambda: "--region eu-west-1" in stack.injector.run(WORKER, "cat", f"{FOLDER}-aws"), str, 120)
    stack.kubectl("delete", "pod", "ecr", "--wait=false")


def test_snapshots_follow_the_users_schedule(stack):
    def listed():
        return stack.make("snapshots").output

    eventually(lambda: listed().count("schedule") >= 3, listed, 300)


def test_secrets_are_not_in_user_data_state_logs_or_command_lines(configured):
    stack = configured.stack
    groups = [resource["spec"] for resource in Client().resources() if resource["kind"] == "MachineGroup"]
    texts = [configured.output, json.dumps(groups), stack.pulumi("stack", "export").output]
    texts.append(stack.kubectl("get", "pods,configmaps,nodes", "--all-namespaces", "--output=yaml"))
    for machine in (NODE, WORKER):
        texts += [str(processes(stack, machine)), stack.injector.run(machine, "journalctl", "--no-pager", timeout=90)]
    for secret in ("correct horse", WEBHOOK_TOKEN, base64.b64encode(":".join(LOGIN).encode()).decode()):
        assert not [text[:80] for text in texts if secret in text]


def test_no_machine_can_write_the_configuration(stack):
    objects = f"http://169.254.169.254/v1/buckets/{stack.name}/objects"

    def status(machine, method, key):
        options = ("--silent", "--output", "/dev/null", "--write-out", "%{http_code}", "--data", "{}")
        return stack.injector.run(machine, "curl", *options, "--request", method, f"{objects}/{key}")

    keys = ("agent/configuration/desired.json", "artifacts/configuration/desired.json")
    assert {status(machine, "PUT", key) for machine in (NODE, WORKER) for key in keys} == {"403"}
    assert status(WORKER, "GET", keys[0]) == "403"


@pytest.mark.parametrize(
    ("setting", "value", "machine", "error"),
    [
        ("apiServer.extraArgs[1]", "goaway-chance=0.5", NODE, "--goaway-chance can not be"),
        ("etcd.extraArgs.tls-min-version", "TLS9", NODE, "TLS9"),
        # The preview cannot know that the kubelet accepts this value only together with another field.
        ("kubelet.maxParallelImagePulls", "5", NODE, "maxParallelImagePulls cannot be larger"),
        ("workers[0].kubelet.maxParallelImagePulls", "5", WORKER, "maxParallelImagePulls cannot be larger"),
        ("workers[0].containerd", f'{RUNTIMES}.default_runtime_name = "missing"', WORKER, "missing"),
    ],
)
def test_a_broken_value_is_rolled_back_on_the_only_node(configured, setting, value, machine, error):
    stack = configured.stack
    file = stack.clone / f"stacks/Pulumi.{stack.name}.yaml"
    working = file.read_text()
    stack.pulumi("config", "set", "--path", f"kube-ha:{setting}", value)
    try:
        output = update(stack, fails=True).output
    finally:
        file.write_text(working)
    assert f"{machine} rejected the new settings" in output
    assert error in output
    resources = json.loads(stack.pulumi("stack", "export").output)["deployment"]["resources"]
    assert sum("kubeconfig" in resource.get("outputs", {}) for resource in resources) == 2
    eventually(lambda: kubelet(stack, machine)["imageGCLowThresholdPercent"] == 80, stack.problems, 120)
    assert kubelet(stack, machine).get("maxParallelImagePulls") != 5
    stack.wait_for_redundancy()
    assert stack.incarnations() == configured.boots


def test_a_new_worker_boots_with_the_working_settings(stack):
    boots = stack.incarnations()[WORKER]
    stack.injector.kill(WORKER)
    eventually(lambda: stack.incarnations()[WORKER] > boots and stack.machines()[WORKER].ready, stack.problems, 400)
    eventually(lambda: kubelet(stack, WORKER)["maxPods"] == 55, stack.problems, 120)
    assert "applied the configuration" not in stack.injector.run(WORKER, "journalctl", "--unit=kube-ha-configure")


def test_removing_the_settings_restores_the_defaults(stack):
    update(stack, **{**dict.fromkeys(SETTINGS), "workers": [{"name": "general", "count": 1}]})
    assert (kubelet(stack, NODE)["maxPods"], kubelet(stack, WORKER)["maxPods"]) == (110, 110)
    assert "--authorization-mode=Node,RBAC" in flags(stack, NODE)
    for machine in (NODE, WORKER):
        search = f"grep -rls -e {WEBHOOK_TOKEN} -e Basic -e auths {FILES} /etc/containerd /var/lib/kubelet/*.json; true"
        assert stack.injector.run(machine, "sh", "-c", search) == ""
    eventually(lambda: "NoSchedule" in stack.kubectl("get", "node", NODE, "--output=jsonpath={.spec.taints}"), str, 120)
