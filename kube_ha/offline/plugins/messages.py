"""Convert properties between the Pulumi engine's protobuf messages and dictionaries."""

from typing import Any

from google.protobuf import json_format, struct_pb2


def to_dict(properties: Any) -> dict[str, Any]:
    decoded: dict[str, Any] = restore_integers(json_format.MessageToDict(properties))
    return decoded


def to_struct(properties: Any) -> struct_pb2.Struct:
    message = struct_pb2.Struct()
    message.update(properties)
    return message


def restore_integers(value: Any) -> Any:
    """Recursively convert whole floats to integers, because protobuf Struct values have no integer type."""
    if isinstance(value, dict):
        return {name: restore_integers(item) for name, item in value.items()}
    if isinstance(value, list):
        return [restore_integers(item) for item in value]
    return int(value) if isinstance(value, float) and value.is_integer() else value
