"""Pods that act in AWS as their service account's role: who issues their tokens, and what pods get to use them. Pure.

The annotation, the paths and the variables are those of EKS, so that charts need no change. The work of EKS' webhook
a MutatingAdmissionPolicy does here, within the API server: nothing has to run, or can be dead while pods are created.
"""

from typing import Final

from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import admission, kubelet
from kube_ha.node.kubernetes.workloads import Document

ANNOTATION: Final = "eks.amazonaws.com/role-arn"
AUDIENCE: Final = "sts.amazonaws.com"
NAME: Final = "kube-ha-pod-identity"
VOLUME: Final = "aws-iam-token"
FOLDER: Final = "/var/run/secrets/eks.amazonaws.com/serviceaccount"
TOKEN: Final = "token"  # noqa: S105 - a file's name
TOKEN_SECONDS: Final = 3600
"""`make rotate-keys` retires a key when tokens of this age are over. The kubelet renews them in time."""


def bucket(uid: str) -> str:
    """Of the documents by which AWS knows the cluster's tokens."""
    return f"kube-ha-{uid}-issuer"


def issuer(uid: str, region: str) -> str:
    """Their location: the issuer in those tokens."""
    return f"https://{bucket(uid)}.s3.{region}.amazonaws.com"


def issuers(machine: Machine) -> list[str]:
    """Whose tokens this machine's API server accepts; the first is the one that it issues for.

    Both are accepted on AWS whether pods have roles or not: while that changes, and an hour longer, there are tokens of
    either.
    """
    if not machine.platform.has_pod_identity:
        return []
    own = f"https://kubernetes.default.svc.{machine.kubernetes.dns_domain}"
    public = issuer(machine.uid, kubelet.region(machine.cloud, machine.zone))
    return [public, own] if machine.kubernetes.pod_identity else [own, public]


def objects(machine: Machine) -> list[Document]:
    """For each service account of a new pod's namespace the API server asks whether it is the pod's, and has a role."""
    return admission.objects(
        NAME,
        paramKind={"apiVersion": "v1", "kind": "ServiceAccount"},
        binding={"paramRef": {"selector": {}, "parameterNotFoundAction": "Allow"}},
        matchConstraints=admission.matched("pods", "CREATE"),
        matchConditions=admission.conditions(
            {
                # The kubelet's own pods have no account.
                "of-the-pod": "object.spec.?serviceAccountName.orValue('') == params.metadata.name",
                "has-a-role": f"params.metadata.?annotations[?'{ANNOTATION}'].hasValue()",
                "not-there-yet": f"!object.spec.?volumes.orValue([]).exists(one, one.name == '{VOLUME}')",
            }
        ),
        mutations=[
            admission.patched(volume()),
            admission.applied(containers(kubelet.region(machine.cloud, machine.zone))),
        ],
    )


def volume() -> str:
    """The token, which the kubelet keeps good."""
    source = "Object.spec.volumes.projected.sources"
    token = f"audience: '{AUDIENCE}', expirationSeconds: {TOKEN_SECONDS}, path: '{TOKEN}'"
    sources = f"[{source}{{serviceAccountToken: {source}.serviceAccountToken{{{token}}}}}]"
    added = f"Object.spec.volumes{{name: '{VOLUME}', projected: Object.spec.volumes.projected{{sources: {sources}}}}}"
    return (
        "(has(object.spec.volumes) ? [] : [JSONPatch{op: 'add', path: '/spec/volumes', value: []}])"
        f" + [JSONPatch{{op: 'add', path: '/spec/volumes/-', value: {added}}}]"
    )


def containers(region: str) -> str:
    """Gives each container the token's path and the role. A variable that the pod has already stays as it is."""

    def equipped(kind: str) -> str:
        made = f"Object.spec.{kind}"
        role = f"params.metadata.annotations['{ANNOTATION}']"
        values = {
            "AWS_ROLE_ARN": role,
            "AWS_WEB_IDENTITY_TOKEN_FILE": f"'{FOLDER}/{TOKEN}'",
            "AWS_REGION": f"'{region}'",
            "AWS_DEFAULT_REGION": f"'{region}'",
            "AWS_STS_REGIONAL_ENDPOINTS": "'regional'",
        }
        variables = ", ".join(f"{made}.env{{name: '{name}', value: {value}}}" for name, value in values.items())
        new = f"[{variables}].filter(new, !one.?env.orValue([]).exists(old, old.name == new.name))"
        mount = f"{made}.volumeMounts{{name: '{VOLUME}', mountPath: '{FOLDER}', readOnly: true}}"
        return (
            f"{kind}: object.spec.?{kind}.orValue([]).map(one, "
            f"{made}{{name: one.name, env: {new}, volumeMounts: [{mount}]}})"
        )

    return f"Object{{spec: Object.spec{{{equipped('containers')}, {equipped('initContainers')}}}}}"
