"""The error type of drills, and one-line formatting of validation errors."""

from typing import Any

from pydantic import ValidationError


class DrillError(Exception):
    """A file, option or fault is invalid, or a child process of the drill failed."""


def format_error(error: Exception) -> str:
    """Format an error on one line. For a pydantic error, list each problem with its key and value."""
    if isinstance(error, ValidationError):
        return "; ".join(_format_problem(problem) for problem in error.errors())
    return " ".join(str(error).split())


def _format_problem(problem: Any) -> str:
    key, message = ".".join(map(str, problem["loc"])), problem["msg"]
    match problem["type"]:
        case "missing":
            return f"{key}: missing"
        case "extra_forbidden":
            return f"{key}: unknown key"
        case _ if isinstance(problem["input"], dict | list):
            return f"{key}: {message}" if key else message
    return f"{key}: got {problem['input']!r}; {message}" if key else f"got {problem['input']!r}; {message}"
