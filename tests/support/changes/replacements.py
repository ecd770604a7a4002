"""Ask the official providers which changes of a resource's inputs would replace the resource."""

import json
import os
import socket
from contextlib import contextmanager
from unittest import mock

from tests.emulation.providers.azure_native.kinds import TYPES
from tests.emulation.providers.azure_native.package import REPLACED_FOR
from tests.support.gcp.stacks import PROJECT
from tests.support.official.provider import OfficialProvider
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


def bridged(name, folder, changes):
    """Return, for each (type, old inputs, new inputs), the properties for which the provider replaces the resource.

    One plan gives the state that creating the resources would leave. A second plan changes the resources.
    """
    official = OfficialProvider(name, folder)
    olds = {json.dumps((token, old), sort_keys=True): (token, old) for token, old, _ in changes}
    # An unchanged resource must not be replaced. Otherwise the fault would be in the constructed state.
    cases = [*changes, *((token, old, old) for token, old in olds.values())]
    with without_network():
        created = plan(official, name, {f"r{number}": case for number, case in enumerate(olds.values())})
        attributes = {key: created[f"r{number}"]["after"] for number, key in enumerate(olds)}
        resources = [
            state_entry(official, f"r{number}", token, attributes[json.dumps((token, old), sort_keys=True)])
            for number, (token, old, _) in enumerate(cases)
        ]
        state = {"version": 4, "terraform_version": "1.11.0", "serial": 1, "lineage": "test", "resources": resources}
        (folder / "terraform.tfstate").write_text(json.dumps(state))
        planned = plan(official, name, {f"r{number}": (token, new) for number, (token, _, new) in enumerate(cases)})
    reasons = [planned[f"r{number}"].get("replace_paths", []) for number in range(len(cases))]
    assert [(case[0], paths) for case, paths in list(zip(cases, reasons, strict=True))[len(changes) :] if paths] == []
    return [[".".join(map(str, path)) for path in paths] for paths in reasons[: len(changes)]]


def plan(official, name, resources):
    """Return the planned change of each resource, by name."""
    written = {}
    for label, (token, inputs) in resources.items():
        kind = type_of(token, official.types)
        written.setdefault(kind, {})[label] = block(official.types[kind]["block"], inputs, token)
    official.write(written, OFFLINE[name])
    log = official.run("plan", "-refresh=false", "-json", "-out=plan")
    assert '"@level":"error"' not in log, [line[:900] for line in log.splitlines() if '"@level":"error"' in line][:5]
    shown = json.loads(official.run("show", "-json", "plan"))
    return {resource["name"]: resource["change"] for resource in shown["resource_changes"]}


def state_entry(official, label, token, attributes):
    kind = type_of(token, official.types)
    instance = {"schema_version": official.types[kind]["version"], "attributes": {**attributes, "id": label}}
    provider = f'provider["{official.source}"]'
    return {"mode": "managed", "type": kind, "name": label, "provider": provider, "instances": [instance]}


def azure(changes):
    """Return the same for azure-native, which replaces a resource for its path, its location and a published list."""
    reasons = []
    for token, old, new in changes:
        short = token.removeprefix("azure-native:")
        fixed = {*TYPES[short].parameters, "location", *REPLACED_FOR.get(short, ())}
        reasons.append([path for path in changed_paths(old, new) if fixed & {path, path.rpartition(".")[2]}])
    return reasons


def changed_paths(old, new, prefix=""):
    """Return the dotted paths at which two inputs differ. Lists of objects are compared item by item."""
    if (
        isinstance(old, list)
        and isinstance(new, list)
        and len(old) == len(new)
        and all(isinstance(item, dict) for item in old)
    ):
        old, new = dict(enumerate(old)), dict(enumerate(new))
    if isinstance(old, dict) and isinstance(new, dict):
        return [path for key in {**old, **new} for path in changed_paths(old.get(key), new.get(key), f"{prefix}{key}.")]
    return [] if old == new else [prefix.removesuffix(".")]


def replacement_reasons(cloud, folder, changes):
    return azure(changes) if cloud == "azure" else bridged({"aws": "aws", "gcp": "google"}[cloud], folder, changes)
