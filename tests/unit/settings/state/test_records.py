"""The types of the declaration and of the saved settings describe what every stack writes."""

from types import UnionType
from typing import Any, get_args, get_origin, is_typeddict

import pytest
from google.protobuf.json_format import MessageToDict

from kube_ha.operations.base.stack_state import CONTROL_PLANES, STASH
from kube_ha.settings.state.records import Declaration, Saved
from tests.support.control_planes import built
from tests.support.program.stacks import NAMES


def has_type(value, hint):
    origin, parts = get_origin(hint), get_args(hint)
    if is_typeddict(hint):
        return all(key in hint.__annotations__ and has_type(value[key], hint.__annotations__[key]) for key in value)
    if origin is UnionType:
        return any(has_type(value, part) for part in parts)
    if origin in (list, dict):
        items = value.values() if isinstance(value, dict) else value
        return isinstance(value, origin) and all(has_type(item, parts[-1]) for item in items)
    return hint is Any or isinstance(value, hint)


@pytest.mark.parametrize("stack", NAMES)
def test_stack_writes_only_declared_keys_with_their_types(stack):
    inputs = [(resource.type, MessageToDict(resource.request.object)) for resource in built(stack)]
    (declaration,) = (values for kind, values in inputs if kind in CONTROL_PLANES)
    (saved,) = (values["input"] for kind, values in inputs if kind == STASH and "controlPlane" in values["input"])
    saved = {key: value for key, value in saved.items() if not key.startswith(("network.existing.", "identities."))}
    for record, hint in ((declaration, Declaration), (saved, Saved)):
        assert {key: value for key, value in record.items() if not has_type({key: value}, hint)} == {}
