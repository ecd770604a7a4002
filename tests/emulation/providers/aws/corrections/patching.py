"""Decorators that patch moto's classes by method name. They fail if a new moto version makes a patch obsolete."""

from collections.abc import Callable
from typing import Any


def replace_method[Method: Callable[..., Any]](owner: type, *, is_property: bool = False) -> Callable[[Method], Method]:
    """Replace the method of `owner` that has the same name as the decorated function."""

    def decorate(method: Method) -> Method:
        name = method.__name__
        if not hasattr(owner, name):
            raise AttributeError(
                f"cannot patch {owner.__name__}.{name}: this moto version does not have it. Update the patch"
            )
        setattr(owner, name, getattr(owner, name).getter(method) if is_property else method)
        return method

    return decorate


def add_method[Method: Callable[..., Any]](owner: type) -> Callable[[Method], Method]:

    def decorate(method: Method) -> Method:
        name = method.__name__
        if hasattr(owner, name):
            raise AttributeError(
                f"cannot add {owner.__name__}.{name}: this moto version already has it. Remove the patch"
            )
        setattr(owner, name, method)
        return method

    return decorate
