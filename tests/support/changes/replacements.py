"""Ask the official providers which changes of a resource's inputs would replace the resource."""

import json

from tests.emulation.providers.azure_native.kinds import TYPES
from tests.emulation.providers.azure_native.package import REPLACED_FOR
from tests.support.official.plans import plan, write_state
from tests.support.official.provider import OfficialProvider


def bridged(name, folder, changes):
    """Return, for each (type, old inputs, new inputs), the properties for which the provider replaces the resource.

    One plan gives the state that creating the resources would leave. A second plan changes the resources.
    """
    official = OfficialProvider(name, folder)
    olds = {json.dumps((token, old), sort_keys=True): (token, old) for token, old, _ in changes}
    # An unchanged resource must not be replaced. Otherwise the fault would be in the constructed state.
    cases = [*changes, *((token, old, old) for token, old in olds.values())]
    created = plan(official, {f"r{number}": case for number, case in enumerate(olds.values())})
    attributes = {key: created[f"r{number}"]["after"] for number, key in enumerate(olds)}
    write_state(
        official,
        {
            f"r{number}": (token, attributes[json.dumps((token, old), sort_keys=True)])
            for number, (token, old, _) in enumerate(cases)
        },
    )
    planned = plan(official, {f"r{number}": (token, new) for number, (token, _, new) in enumerate(cases)})
    reasons = [planned[f"r{number}"].get("replace_paths", []) for number in range(len(cases))]
    assert [(case[0], paths) for case, paths in list(zip(cases, reasons, strict=True))[len(changes) :] if paths] == []
    return [[".".join(map(str, path)) for path in paths] for paths in reasons[: len(changes)]]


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
