"""Generate the mock providers' facts from the official providers: `python -m tests.support.official.facts`.

The Pulumi SDK gives each property's name and type, and Terraform's schema marks sets and sensitive values. Plans of
the stacks' resources show which unset properties are unknown, which have a default, and what an update recomputes.
"""

import json
import tempfile
import types
import typing
from collections import defaultdict
from collections.abc import Mapping, Sequence
from importlib import import_module
from pathlib import Path

from pulumi import _types

from tests.emulation.providers.bridge.facts import FOLDER
from tests.emulation.providers.bridge.values import normalized_json
from tests.support.official import samples
from tests.support.official.plans import OFFLINE, plan, write_state
from tests.support.official.provider import OfficialProvider
from tests.support.official.terraform import NAMES, listed, spellings, type_of

PROVIDERS = {"aws": "aws", "gcp": "google", "random": "random", "tls": "tls"}
"""Terraform provider of each Pulumi package."""
BETA = "gcp:projects/serviceIdentity:ServiceIdentity"
"""Resource type that exists only in Google's beta provider. Its facts come from the Pulumi SDK alone."""
MERGED = ("tags_all", "effective_labels")
"""Attributes that merge the resource's tags with the provider's. The mock providers compute them."""
SCALARS = {str: "string", bool: "boolean", int: "number", float: "number"}


def sdk_properties(token):
    package, module, title = token.split(":")
    module = module.partition("/")[0]
    sdk = import_module(f"pulumi_{package}" if module == "index" else f"pulumi_{package}.{module}")
    return output_hints(getattr(sdk, title))


def output_hints(sdk_class):
    """Return the annotation of each output of an SDK class, by Pulumi name."""
    scope = vars(import_module(sdk_class.__module__))
    scope = {"outputs": import_module(sdk_class.__module__), **scope}
    hints = {}
    for _, name, member in _types._py_properties(sdk_class):
        hint = typing.get_type_hints(member.fget, globalns=scope)["return"]
        hints[name] = hint.__args__[0] if getattr(typing.get_origin(hint), "__name__", "") == "Output" else hint
    return hints


def is_optional(hint):
    return typing.get_origin(hint) in (typing.Union, types.UnionType)


def type_and_class(hint):
    """Return the Pulumi type of an annotation, and the SDK class of the object or of the list's items."""
    hint = typing.get_args(hint)[0] if is_optional(hint) else hint
    if typing.get_origin(hint) is Sequence:
        return "list", typing.get_args(hint)[0]
    if typing.get_origin(hint) is Mapping:
        return "map", None
    return SCALARS.get(hint, "object"), hint


def terraform_members(schema):
    """Return the schemas of the attributes and blocks inside a resource, a block or an attribute."""
    match schema:
        case {"block": inner} | {"nested_type": inner}:
            return {**inner.get("attributes", {}), **inner.get("block_types", {})}
        case {"type": ["list" | "set", ["object", members]]}:
            return {name: {"type": kind} for name, kind in members.items()}
    return {}


def terraform_name(members, name, where):
    matching = [candidate for candidate in members if name in spellings(candidate)]
    return NAMES.get(where) or max(matching, key=len, default=None)


def describe(token, hints, members, observed, *, nullable, prefix=""):
    """Yield the path and facts of each property.

    Args:
        observed: The inputs, planned values and unknown marks of each planned object.
    """
    for name, hint in sorted(hints.items()):
        key = terraform_name(members, name, f"{token}.{prefix}{name}")
        schema, (kind, sdk_class) = members.get(key, {}), type_and_class(hint)
        is_set = "set" in (schema.get("nesting_mode"), listed(schema.get("type"))[0])
        given = [
            (inputs[name], after.get(key), unknown.get(key)) for inputs, after, unknown in observed if name in inputs
        ]
        unset = [(after.get(key), unknown.get(key)) for inputs, after, unknown in observed if name not in inputs]
        facts = {
            "type": "set" if is_set and kind == "list" else kind,
            **(unset_facts(key, schema, kind, unset) if key else {"computed": not is_optional(hint)}),
            "nullable": nullable,
            "json": kind == "string" and any(is_normalized(value, after) for value, after, _ in given),
            "secret": schema.get("sensitive", False),
        }
        yield f"{prefix}{name}", {fact: value for fact, value in facts.items() if value or fact == "default"}
        if (inner := terraform_members(schema)) and given:
            blocks = [block for item in given for block in planned_blocks(*item, inner)]
            yield from describe(
                token, output_hints(sdk_class), inner, blocks, nullable=nullable, prefix=f"{prefix}{name}."
            )


def unset_facts(key, schema, kind, unset):
    if key in MERGED or any(unknown is True for _, unknown in unset) or (not unset and schema.get("computed")):
        return {"computed": True}
    values = {json.dumps(value): value for value, _ in unset if value is not None and (kind != "object" or value)}
    # A default that depends on other inputs, such as a load balancer's type, counts as unknown.
    if len(values) > 1 or (any(values.values()) and any(value is None for value, _ in unset)):
        return {"computed": True}
    if not values:
        return {}
    (value,) = values.values()
    is_configured = any(value == settings.get(key) for settings in OFFLINE.values()) and isinstance(value, str)
    return {"configured": True} if is_configured else {"default": value}


def is_normalized(value, after):
    if not isinstance(value, str) or not value.startswith("{") or after in (None, value):
        return False
    return normalized_json(value) == normalized_json(after)


def planned_blocks(given, after, unknown, members):
    """Yield the inputs, planned values and unknown marks of each item of a block. A set's order may differ."""
    if after is None:
        return
    marks = listed(unknown) if unknown else [{}] * len(listed(after))
    for item in listed(given):

        def similarity(planned, item=item):
            return sum(planned[0].get(terraform_name(members, name, "")) == value for name, value in item.items())

        values, unknowns = max(zip(listed(after), marks, strict=True), key=similarity)
        yield item, values or {}, unknowns or {}


def known(after, unknown, schema):
    """Return the attributes of a plan as a state, with a placeholder for each unknown top-level scalar."""
    placeholders = {"string": "known", "number": 1, "bool": False}
    members = terraform_members(schema)
    filled = {key: placeholders.get(str(members[key].get("type"))) for key, mark in unknown.items() if mark is True}
    return {**after, **filled}


def recomputed(official, resources, created):
    """Change one property at a time, and return the Terraform attributes that become unknown, by token and property."""
    cases = {}
    for label, (token, inputs) in resources.items():
        for name in inputs:
            others = (other.get(name) for kind, other in resources.values() if kind == token)
            if (value := next((value for value in others if value not in (None, inputs[name])), None)) is not None:
                cases.setdefault((token, name), (label, {**inputs, name: value}))
    states, updates = {}, {}
    for number, ((token, _), (label, inputs)) in enumerate(cases.items()):
        schema = official.types[type_of(token, official.types)]
        states[f"u{number}"] = token, known(created[label]["after"], created[label]["after_unknown"], schema)
        updates[f"u{number}"] = token, inputs
    write_state(official, states)
    planned = plan(official, updates, skip_invalid=True)
    found = defaultdict(dict)
    for label, (token, name) in zip(updates, cases, strict=True):
        if label in planned and planned[label]["actions"] == ["update"]:
            marks, before = planned[label]["after_unknown"], planned[label]["before"]
            found[token][name] = {key for key, mark in marks.items() if mark is True and before[key] is not None}
    return found


def add_recomputed(token, paths, members, by_input):
    """Add the inputs that recompute each output. If every planned update recomputes an output, all inputs count."""
    for name, facts in paths.items():
        key = None if "." in name else terraform_name(members, name, f"{token}.{name}")
        if inputs := sorted(changed for changed, attributes in by_input.items() if key in attributes):
            facts["recomputed_by"] = ["*"] if len(inputs) == len(by_input) else inputs


def without_flags(official, token, inputs):
    """Return the inputs without optional flags, to find the defaults of flags that every stack sets."""
    members = terraform_members(official.types[type_of(token, official.types)])
    return {
        name: value
        for name, value in inputs.items()
        if not isinstance(value, bool) or members[terraform_name(members, name, f"{token}.{name}")].get("required")
    }


def generate(package, folder):
    """Return the text of a package's file of facts."""
    official, resources = OfficialProvider(PROVIDERS[package], folder), samples.of_package(package)
    plannable = {label: resource for label, resource in resources.items() if resource[0] != BETA}
    created = plan(official, plannable)
    minimal = {token: (token, without_flags(official, token, inputs)) for token, inputs in plannable.values()}
    minimal = {f"m{number}": resource for number, resource in enumerate(minimal.values())}
    created |= plan(official, minimal, skip_invalid=True)
    updates = recomputed(official, plannable, created)
    sections = []
    for token in sorted({token for token, _ in resources.values()}):
        members = {} if token == BETA else terraform_members(official.types[type_of(token, official.types)])
        observed = [
            (inputs, created[label]["after"], created[label]["after_unknown"])
            for label, (kind, inputs) in {**plannable, **minimal}.items()
            if kind == token and label in created
        ]
        # Only Terraform's older plugin SDK declares `id` as optional.
        nullable = token != BETA and not members.get("id", {}).get("optional")
        paths = dict(describe(token, sdk_properties(token), members, observed, nullable=nullable))
        add_recomputed(token, paths, members, updates[token])
        lines = ",\n".join(f'  "{path}": {json.dumps(facts)}' for path, facts in paths.items())
        sections.append(f'"{token}": {{\n{lines}\n}}')
    return "{\n" + ",\n".join(sections) + "\n}\n"


if __name__ == "__main__":
    for name in PROVIDERS:
        with tempfile.TemporaryDirectory() as scratch:
            (FOLDER / f"{name}.json").write_text(generate(name, Path(scratch)))
