"""Validate requests offline against the AWS service models: required parameters, types, lengths, enums and patterns.

boto3 does not check enums or patterns, and the emulator checks few of them. Both accept `gp9` as a volume type.
"""

import re
from collections.abc import Iterator
from typing import Any

from botocore.exceptions import ParamValidationError
from botocore.validate import ParamValidator


def check(client: Any, operation: str, parameters: dict[str, Any]) -> None:
    """Validate a request's parameters.

    Args:
        client: The boto3 client for the operation's service.
        operation: The boto3 method name, such as `create_vpc`.

    Raises:
        ParamValidationError: The request is invalid. The error lists every problem.
    """
    name = client.meta.method_to_api_mapping[operation]
    shape = client.meta.service_model.operation_model(name).input_shape
    if shape is None:
        return
    report = ParamValidator().validate(parameters, shape)
    problems = [report.generate_report()] if report.has_errors() else []
    problems.extend(violations(shape, parameters, name))
    if problems:
        raise ParamValidationError(report="\n".join(problems))


def violations(shape: Any, value: Any, path: str) -> Iterator[str]:
    match shape.type_name:
        case "structure" if isinstance(value, dict):
            for name, member in shape.members.items():
                if name in value:
                    yield from violations(member, value[name], f"{path}.{name}")
        case "list" if isinstance(value, list | tuple):
            for index, item in enumerate(value):
                yield from violations(shape.member, item, f"{path}[{index}]")
        case "map" if isinstance(value, dict):
            for key, item in value.items():
                yield from violations(shape.value, item, f"{path}.{key}")
        case "string" if isinstance(value, str):
            yield from string_violations(shape, value, path)


def string_violations(shape: Any, value: str, path: str) -> Iterator[str]:
    if shape.enum and value not in shape.enum:
        yield f"{path}: got {value!r}; accepted: {', '.join(shape.enum)}"
    pattern = shape.metadata.get("pattern")
    # AWS patterns use Java syntax. Patterns that Python cannot compile are skipped.
    try:
        if pattern and not re.fullmatch(pattern, value, re.DOTALL):
            yield f"{path}: got {value!r}; it does not match {pattern}"
    except re.error:
        return
