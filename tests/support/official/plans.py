"""Make plans with the official providers, without an account or a network."""

import json
import os
import socket
from contextlib import contextmanager
from unittest import mock

from tests.support.gcp.stacks import PROJECT
from tests.support.official.terraform import block, type_of

OFFLINE = {
    "aws": {
        "region": "eu-west-1",
        "access_key": "none",
        "secret_key": "none",
        "skip_credentials_validation": True,
        "skip_metadata_api_check": True,
        "skip_requesting_account_id": True,
        "max_retries": 1,
    },
    "google": {"project": PROJECT, "region": "europe-west1", "access_token": "none"},
}
"""Settings with which the providers can make a plan without an account."""


@contextmanager
def without_network():
    """Send any request of a provider to a local port that accepts no connections."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        proxy = f"http://127.0.0.1:{closed.getsockname()[1]}"
        variables = {"HTTP_PROXY": proxy, "HTTPS_PROXY": proxy, "NO_PROXY": ""}
        with mock.patch.dict(os.environ, {**variables, **{name.lower(): value for name, value in variables.items()}}):
            yield


def plan(official, resources, *, skip_invalid=False):
    """Return the planned change of each resource. `resources` maps a label to a type token and inputs."""
    written = {}
    for label, (token, inputs) in resources.items():
        kind = type_of(token, official.types)
        written.setdefault(kind, {})[label] = block(official.types[kind]["block"], inputs, token)
    official.write(written, OFFLINE.get(official.name))
    with without_network():
        log = official.run("plan", "-refresh=false", "-json", "-out=plan")
    errors = [line for line in log.splitlines() if '"@level":"error"' in line]
    if errors and skip_invalid:
        invalid = {json.loads(line)["diagnostic"]["address"].rpartition(".")[2] for line in errors}
        valid = {label: resource for label, resource in resources.items() if label not in invalid}
        return plan(official, valid, skip_invalid=len(valid) < len(resources))
    assert not errors, [line[:900] for line in errors[:5]]
    shown = json.loads(official.run("show", "-json", "plan"))
    changes = {resource["name"]: resource["change"] for resource in shown["resource_changes"]}
    return {label: changes[label] for label in resources}


def write_state(official, resources):
    """Write the state of existing resources. `resources` maps a label to a type token and Terraform attributes."""
    entries = [state_entry(official, label, *resource) for label, resource in resources.items()]
    state = {"version": 4, "terraform_version": "1.11.0", "serial": 1, "lineage": "test", "resources": entries}
    (official.folder / "terraform.tfstate").write_text(json.dumps(state))


def state_entry(official, label, token, attributes):
    kind = type_of(token, official.types)
    instance = {"schema_version": official.types[kind]["version"], "attributes": {**attributes, "id": label}}
    provider = f'provider["{official.source}"]'
    return {"mode": "managed", "type": kind, "name": label, "provider": provider, "instances": [instance]}
