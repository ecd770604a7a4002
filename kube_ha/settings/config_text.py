"""Converts a setting's value to the string that Pulumi's configuration holds."""

import json
from typing import Any


def config_text(value: Any) -> str:
    """Return a value as the engine passes it from a stack file. Other languages send whole numbers as 3.0."""
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return value if isinstance(value, str) else json.dumps(value, default=str)
