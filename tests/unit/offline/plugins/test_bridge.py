"""The mock providers show the behaviour of the Terraform bridge that can reveal a fault in a program."""

import json
from importlib import import_module
from unittest import mock

import grpc
import pytest
from pulumi.runtime.proto import provider_pb2 as rpc
from pulumi.runtime.proto.status_pb2 import Status

from kube_ha.offline.plugins.messages import to_dict, to_struct
from kube_ha.offline.plugins.mock_provider import UNKNOWN, Plugin, changed_inputs, diff_response
from tests.emulation.providers.bridge import facts
from tests.emulation.providers.bridge.provider import Bridge
from tests.emulation.providers.bridge.values import ASSET, SECRET, SIGNATURE
from tests.emulation.providers.failures import PartlyCreatedError
from tests.support.aws.published.recorded_resources import unwrap
from tests.unit.offline.plugins.test_spec_providers import Context, RefusedError

BUCKET, OBJECT = "aws:s3/bucket:Bucket", "aws:s3/bucketObjectv2:BucketObjectv2"
ROLE, GROUP = "aws:iam/role:Role", "aws:autoscaling/group:Group"
TEMPLATE, EKS = "aws:ec2/launchTemplate:LaunchTemplate", "aws:eks/cluster:Cluster"


class Cloud(Plugin):
    """Mock provider that returns its inputs plus `outputs`, and replaces a resource whose `path` changes."""

    def __init__(self, outputs):
        super().__init__("1")
        self.outputs = outputs

    def Check(self, request, context):
        self.checked = to_dict(request.news)
        generated = {"name": "generated"} if request.type == ROLE else {}
        return rpc.CheckResponse(inputs=to_struct({**generated, **self.checked}))

    def Diff(self, request, context):
        names = changed_inputs(request)
        return diff_response(names, [name for name in names if name == "path"])

    def Create(self, request, context):
        outputs = {} if request.preview else self.outputs
        return rpc.CreateResponse(id="id", properties=to_struct({**to_dict(request.properties), **outputs}))

    def Update(self, request, context):
        return rpc.UpdateResponse(properties=request.news)

    def Read(self, request, context):
        return rpc.ReadResponse(id="id", properties=to_struct({**to_dict(request.properties), **self.outputs}))


class Resource:
    """Calls the bridge for one resource, as the engine does."""

    def __init__(self, token, inputs, outputs=None, *, preview=False):
        self.token, self.cloud = token, Cloud(outputs or {})
        self.bridge = Bridge(token.partition(":")[0], self.cloud, {ROLE: "name"})
        self.bridge.Configure(rpc.ConfigureRequest(variables={"aws:config:region": "eu-west-1"}), Context())
        self.inputs = self.check(inputs)
        self.state = to_dict(self.call("Create", properties=self.inputs, preview=preview).properties)

    def call(self, method, **fields):
        messages = {name: to_struct(value) if isinstance(value, dict) else value for name, value in fields.items()}
        self.context = Context()
        return getattr(self.bridge, method)(getattr(rpc, f"{method}Request")(type=self.token, **messages), self.context)

    def keep_failed_state(self):
        for _, trailer in self.context.trailers:
            (detail,) = Status.FromString(trailer).details
            self.state = unwrap(to_dict(rpc.ErrorResourceInitFailed.FromString(detail.value).properties))

    def check(self, inputs):
        return to_dict(self.call("Check", news=inputs).inputs)

    def change(self, method, inputs, **fields):
        return self.call(method, olds=self.state, old_inputs=self.inputs, news=self.check(inputs), **fields)

    def refresh(self, **changes):
        self.cloud.outputs = changes
        response = self.call("Read", id="id", properties=self.state, inputs=self.inputs)
        self.inputs, self.state = to_dict(response.inputs), to_dict(response.properties)


@pytest.mark.parametrize(
    ("package", "module"),
    [
        ("aws", "tests.emulation.providers.aws.kinds"),
        ("gcp", "tests.emulation.providers.gcp.package"),
        ("random", "kube_ha.offline.plugins.random.kinds"),
        ("tls", "kube_ha.offline.plugins.tls.kinds"),
    ],
)
def test_every_type_of_a_mock_provider_has_generated_facts(package, module):
    assert set(facts.load(package)) == set(import_module(module).KINDS), "run python -m tests.support.official.facts"


def test_computed_outputs_are_unknown_in_the_preview_of_a_new_resource():
    state = Resource(BUCKET, {"bucket": "b"}, preview=True).state
    assert (state["versioning"], state["arn"]) == (UNKNOWN, UNKNOWN)
    assert (state["bucket"], state["forceDestroy"], state["region"], state["tags"]) == ("b", False, "eu-west-1", None)
    network = Resource(EKS, {"vpcConfig": {"subnetIds": ["s"]}}, preview=True).state["vpcConfig"]
    assert (network["subnetIds"], network["clusterSecurityGroupId"]) == (["s"], UNKNOWN)


def test_preview_of_an_update_keeps_computed_outputs_except_those_that_the_provider_recomputes():
    template = Resource(TEMPLATE, {"imageId": "a"}, {"arn": "arn", "latestVersion": 1})
    state = to_dict(template.change("Update", {"imageId": "b"}, preview=True).properties)
    assert (state["imageId"], state["arn"], state["latestVersion"]) == ("b", "arn", UNKNOWN)


def test_check_opens_assets(tmp_path):
    inputs = {"source": {SIGNATURE: ASSET, "hash": "1", "path": str(tmp_path / "file")}}
    with pytest.raises(RefusedError, match=f"failed to open asset file '{tmp_path}/file'.*no such file or directory"):
        Resource(OBJECT, inputs)
    (tmp_path / "file").touch()
    assert Resource(OBJECT, inputs).state["source"] == inputs["source"]


def test_check_adds_defaults_that_the_mock_provider_never_sees():
    role = Resource(ROLE, {})
    assert (role.inputs["path"], "path" in role.inputs["__defaults"]) == ("/", True)
    role.check(role.inputs)
    assert role.cloud.checked == {"name": "generated"}


def test_refresh_returns_normalized_values_that_cause_no_change():
    inputs = {"assumeRolePolicy": json.dumps({"b": 1, "a": "<"}), "managedPolicyArns": ["z", "a"]}
    role = Resource(ROLE, inputs)
    assert role.state["tags"] is None
    role.refresh()
    assert role.state["assumeRolePolicy"] == '{"a":"\\u003c","b":1}'
    assert (role.state["tags"], role.state["description"], role.state["maxSessionDuration"]) == ({}, "", 3600)
    assert (role.inputs["managedPolicyArns"], "description" in role.inputs) == (["a", "z"], False)
    assert role.change("Diff", inputs).changes == rpc.DiffResponse.DIFF_NONE


def test_drift_is_a_change_unless_it_is_ignored_or_the_property_is_left_to_the_cloud():
    group = Resource(GROUP, {"desiredCapacity": 1})
    group.refresh(desiredCapacity=5)
    assert group.inputs["desiredCapacity"] == 5
    assert group.change("Diff", {"desiredCapacity": 1}).diffs == ["desiredCapacity"]
    assert group.change("Diff", {"desiredCapacity": 1}, ignoreChanges=["desiredCapacity"]).diffs == []
    assert group.change("Diff", {}).diffs == []


@pytest.mark.parametrize(
    ("old", "new"), [({"tags": {"a": "1"}}, {"tags": {"a": "1", "b": ""}}), ({"description": "x"}, {})]
)
def test_an_empty_tag_and_a_removed_property_are_changes(old, new):
    assert Resource(ROLE, old).change("Diff", new).diffs == list(old)


@pytest.mark.parametrize(("name", "deletes_first"), [({}, False), ({"name": "mine"}, True)])
def test_a_resource_with_an_explicit_name_is_deleted_before_it_is_replaced(name, deletes_first):
    response = Resource(ROLE, name).change("Diff", {**name, "path": "/other/"})
    assert (response.replaces, response.deleteBeforeReplace) == (["path"], deletes_first)


def test_nested_sensitive_output_is_a_secret():
    cluster = Resource("gcp:container/cluster:Cluster", {}, {"masterAuth": {"clientKey": ""}})
    assert cluster.state["masterAuth"]["clientKey"] == {SIGNATURE: SECRET, "value": ""}


def refuse(request, context):
    context.abort(grpc.StatusCode.INVALID_ARGUMENT, "access denied")


def test_partly_created_resource_is_saved_and_its_next_update_does_nothing():
    group = Resource(GROUP, {"minSize": 1}, preview=True)
    group.cloud.Create, group.cloud.Update = mock.Mock(side_effect=PartlyCreatedError("id", "timeout")), refuse
    with pytest.raises(RefusedError, match="timeout"):
        group.call("Create", properties=group.inputs)
    group.keep_failed_state()
    state = to_dict(group.change("Update", {"minSize": 1}).properties)
    assert (state["minSize"], state["arn"]) == (1, None)


@pytest.mark.parametrize(
    ("token", "name", "is_repeated"),
    [
        (EKS, "version", False),
        ("aws:vpc/securityGroupIngressRule:SecurityGroupIngressRule", "description", True),
        ("gcp:container/cluster:Cluster", "minMasterVersion", True),
    ],
)
def test_most_types_save_the_new_values_of_a_failed_update(token, name, is_repeated):
    resource = Resource(token, {name: "old"})
    resource.cloud.Update = refuse
    with pytest.raises(RefusedError, match="access denied"):
        resource.change("Update", {name: "new"})
    resource.keep_failed_state()
    assert bool(resource.change("Diff", {name: "new"}).diffs) == is_repeated


def test_refresh_reveals_a_failed_update_except_of_an_objects_content():
    inputs = {"content": "new", "contentType": "text/new"}
    stored = Resource(OBJECT, {"content": "old", "contentType": "text/old"})
    stored.cloud.Update = refuse
    with pytest.raises(RefusedError):
        stored.change("Update", inputs)
    stored.keep_failed_state()
    stored.refresh()
    assert stored.change("Diff", inputs).diffs == ["contentType"]


@pytest.mark.parametrize(
    ("token", "output", "setting", "value"),
    [
        (ROLE, "tagsAll", "defaultTags", '{"tags": {"team": "b"}}'),
        ("gcp:pubsub/topic:Topic", "pulumiLabels", "defaultLabels", '{"team": "b"}'),
    ],
)
def test_new_default_tags_are_a_change(token, output, setting, value):
    for team, changed in {"a": [output], "b": []}.items():
        resource = Resource(token, {}, {output: {"team": team}})
        resource.bridge.config[setting] = value
        assert resource.change("Diff", {}).diffs == changed
