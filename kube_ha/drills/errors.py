"""The error type of drills, and one-line formatting of validation errors."""

from typing import Any

from pydantic import ValidationError


class DrillError(Exception):
    """A file, option or fault is invalid, or a child process of the drill failed."""


def words(error: Exception) -> str:
    """Format an error on one line. For a pydantic error, list each problem with its key and value."""
    if isinstance(error, ValidationError):
        return "; ".join(_problem(problem) for problem in error.errors())
    return " ".join(str(error).split())


def _problem(one: Any) -> str:
    key, message = ".".join(map(str, one["loc"])), one["msg"]
    match one["type"]:
        case "missing":
            return f"{key}: missing"
        case "extra_forbidden":
            return f"{key}: unknown key"
        case _ if isinstance(one["input"], dict | list):
            return f"{key}: {message}" if key else message
    return f"{key}: got {one['input']!r}; {message}" if key else f"got {one['input']!r}; {message}"
