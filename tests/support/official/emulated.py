"""Create a stack's resources in the AWS emulator, with the official provider or with the mock provider."""

import json
import os
import re
import threading
from unittest import mock

from pulumi.runtime.proto import provider_pb2 as rpc
from pulumi.runtime.rpc import is_rpc_secret

from kube_ha.offline.plugins.messages import to_dict, to_struct
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE
from tests.emulation.providers.aws.kinds import KINDS
from tests.emulation.providers.aws.provider import MockAwsProvider
from tests.emulation.providers.bridge.provider import Bridge
from tests.emulation.providers.failures import RaisingContext
from tests.support.aws.published.recorded_resources import RecordingAws
from tests.support.aws.stacks import register
from tests.support.official.plans import OFFLINE, without_network
from tests.support.official.provider import OfficialProvider
from tests.support.official.terraform import block, type_of

REFERENCED = {
    "id": "id",
    "arn": "arn",
    "allocation": "allocationId",
    "prefixes": "prefixListId",
    "zone": "zoneId",
}
"""Outputs that the emulator chooses, by their names in a placeholder."""
CBOR_TYPES = ("aws:cloudwatch/metricAlarm:MetricAlarm", "aws:cloudwatch/dashboard:Dashboard")
"""Types for which the official provider uses a protocol that the emulator lacks."""
PLACEHOLDER = re.compile(rf"output-(r\d+)-({'|'.join(REFERENCED)})")


class Stack(RecordingAws):
    """A stack's resources. Their inputs have placeholders for the outputs of other resources."""

    def __init__(self, name, settings):
        super().__init__(settings.region)
        self.resources, self.secret_inputs, self.lock = {}, [], threading.Lock()
        self.registrations = {(found.type, found.name): found for found in register(name, settings, aws=self)}

    def new_resource(self, args):
        with self.lock:
            identity, outputs = super().new_resource(args)
            if args.typ not in KINDS or not KINDS[args.typ].emulated or args.typ in CBOR_TYPES:
                return identity, outputs
            label = f"r{len(self.resources)}"
            self.resources[label] = self.asked[-1]
            self.secret_inputs += [(label, name) for name, value in args.inputs.items() if is_rpc_secret(value)]
        placeholders = {name: f"output-{label}-{short}" for short, name in REFERENCED.items()}
        return placeholders.pop("id"), {**outputs, **placeholders}

    def dependencies(self, resource):
        urns = self.registrations[resource.token, resource.name].dependencies
        return [
            label
            for label, other in self.resources.items()
            if any(urn.endswith(f"{other.token}::{other.name}") for urn in urns)
        ]


def resolve(value, output):
    """Replace each placeholder with `output(label, name)`."""
    return json.loads(PLACEHOLDER.sub(lambda match: output(match[1], REFERENCED[match[2]]), json.dumps(value)))


class OfficialAws(OfficialProvider):
    """The official AWS provider. It can reach only the emulator at `endpoint`."""

    def __init__(self, folder, endpoint):
        self.endpoint = endpoint
        super().__init__("aws", folder)

    def run(self, *arguments):
        # S3 Control adds the account ID to the host name, so its requests reach the emulator only as a proxy.
        variables = dict.fromkeys(("AWS_ENDPOINT_URL", "HTTP_PROXY", "http_proxy"), self.endpoint)
        with without_network(), mock.patch.dict(os.environ, variables):
            return super().run(*arguments)

    def declare(self, resources, data=None, **settings):
        emulated = {"skip_requesting_account_id": False, "s3_use_path_style": True}
        self.write(resources, OFFLINE["aws"] | emulated | settings)
        (self.folder / "data.tf.json").write_text(json.dumps({"data": data} if data else {}))

    def declare_stack(self, stack, ignored):
        """Declare a stack's resources. `ignored` lists the attributes of each type whose changes do not count."""
        kinds = {label: type_of(resource.token, self.types) for label, resource in stack.resources.items()}

        def reference(label, name):
            return f"${{{kinds[label]}.{label}.{re.sub('(?=[A-Z])', '_', name).lower()}}}"

        written = {}
        for label, resource in stack.resources.items():
            body = block(self.types[kinds[label]]["block"], resource.inputs, resource.token)
            body["depends_on"] = [f"{kinds[other]}.{other}" for other in stack.dependencies(resource)]
            body["lifecycle"] = {"ignore_changes": ignored.get(resource.type, [])}
            written.setdefault(kinds[label], {})[label] = resolve(body, reference)
        self.declare(written, default_tags={"tags": stack.default_tags})

    def apply(self, *options):
        """Return the errors. Like `pulumi up`, do not refresh first."""
        log = self.run("apply", "-auto-approve", "-refresh=false", "-json", *options)
        found = [entry["diagnostic"] for entry in map(json.loads, log.splitlines()) if entry["@level"] == "error"]
        return [f"{error.get('address')}: {error['summary']} {error['detail']}" for error in found]

    def state(self):
        saved = json.loads((self.folder / "terraform.tfstate").read_text())["resources"]
        return {entry["name"]: instance["attributes"] for entry in saved for instance in entry["instances"]}

    def changes(self):
        """Refresh, and return the planned change of each resource that has one."""
        self.run("plan", "-out=plan")
        planned = json.loads(self.run("show", "-json", "plan"))["resource_changes"]
        return {entry["name"]: entry["change"] for entry in planned if entry["change"]["actions"] != ["no-op"]}


def create_with_mock(stack, endpoint):
    """Return the ID and the outputs of each resource."""
    bridge, context, states = Bridge("aws", MockAwsProvider("1")), RaisingContext(), {}
    variables = {"aws:config:region": stack.region, "aws:config:defaultTags": json.dumps({"tags": stack.default_tags})}
    bridge.Configure(rpc.ConfigureRequest(variables=variables), context)
    with mock.patch.dict(os.environ, {ENDPOINT_VARIABLE: endpoint}):
        for label, resource in stack.resources.items():
            inputs = resolve(resource.inputs, lambda other, name: states[other][name])
            created = bridge.Create(rpc.CreateRequest(type=resource.token, properties=to_struct(inputs)), context)
            states[label] = {**to_dict(created.properties), "id": created.id}
    return states
