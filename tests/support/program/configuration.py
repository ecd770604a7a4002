"""Helpers for the tests of the settings that machines apply in place."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

from google.protobuf import json_format
from pulumi.runtime.rpc import _special_secret_sig, _special_sig_key

from kube_ha.control_plane.configuration import build
from kube_ha.settings.state import saved_settings
from kube_ha.toolchain.machines import cloud_artifacts
from tests.support.agent.cas import generate_ca
from tests.support.aws.stacks import ARTIFACTS, LIBRARIES, Aws
from tests.support.program import recorder
from tests.support.program.artifacts import fake_artifacts
from tests.support.program.stacks import settings_of

CA, CA_KEY = generate_ca("company")
FILES = "/etc/kubernetes/files"
POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]}
WEBHOOK = {
    "clusters": [{"name": "audit", "cluster": {"server": "https://audit.example.com"}}],
    "contexts": [{"name": "audit", "context": {"cluster": "audit"}}],
    "current-context": "audit",
}
AUTHORIZERS = {"authorizers": [{"type": "Node", "name": "node"}, {"type": "RBAC", "name": "rbac"}]}


def configured(**changes):
    return build.build(settings_of("local", **{"podSecurity": {}, "overload": {}, **changes}))


def flags(group="apiServer", **values):
    """Return the settings with these flags for one component. An underscore in a name stands for a dash."""
    return {group: {"extraArgs": {name.replace("_", "-"): value for name, value in values.items()}}}


def register(program, *, cloud="local", preview=False, state=None):
    """Return the resources that `program` registers in a stack with the resources `state`."""
    with (
        TemporaryDirectory() as folder,
        fake_artifacts(Path(folder)),
        mock.patch.object(cloud_artifacts, "provide", return_value=(*ARTIFACTS, LIBRARIES)),
        mock.patch.object(saved_settings, "read_state", return_value=state or {}),
    ):
        return recorder.build(
            lambda: program().endpoint, "shop", preview=preview, mocks=Aws() if cloud == "aws" else None
        )


def sent(resource):
    """Return a resource's inputs as the engine gets them, with the marks for secret and unknown values."""
    return json_format.MessageToDict(resource.request.object)


def public_text(value):
    """Return `value` as JSON, without the parts that are marked as secrets."""

    def drop(item):
        return None if item.get(_special_sig_key) == _special_secret_sig else item

    return json.dumps(json.loads(json.dumps(value), object_hook=drop))


def objects(registered):
    """Return the bucket objects of the cluster configuration, by key."""
    return {item.inputs["key"]: item for item in registered if "/configuration/" in item.name}
