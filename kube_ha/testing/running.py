"""Run a whole Pulumi program against the mocks."""

import asyncio
import gc
import runpy
import sys
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, chdir, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import pulumi

from kube_ha.pulumi_sdk import load_mock_features, set_root_resource
from kube_ha.settings.stack import NAMESPACE
from kube_ha.settings.state import state_secrets
from kube_ha.settings.text.config_text import config_text
from kube_ha.testing import gcp, policies
from kube_ha.testing.mocks import Mocks
from kube_ha.testing.monitor import Monitor
from kube_ha.testing.resources import Inventory, Resource

SECRET: Final = "mock-secret"  # noqa: S105 - stands for the encrypted values of a stack file
MAX_REGISTRATIONS: Final = 1000
"""A registration keeps its thread during a transform, whose lookups need further threads."""


@dataclass(frozen=True)
class Result:
    """A program's resources and stack outputs."""

    resources: Inventory
    outputs: Mapping[str, Any]
    _monitor: Monitor = field(default_factory=lambda: Monitor(Mocks()), repr=False, compare=False)

    def policy_violations(self, config: Mapping[str, Any] | None = None) -> list[policies.Violation]:
        """Return the policy pack's mandatory and advisory violations. `config` is as in `--policy-pack-config`."""
        return list(policies.violations(self._monitor, config or {}))

    def check_policies(self, config: Mapping[str, Any] | None = None) -> None:
        """Raise AssertionError if the policy pack would refuse the program."""
        if lines := [str(violation) for violation in self.policy_violations(config) if violation.is_mandatory]:
            raise AssertionError("\n".join(["the policy pack refuses this program:", *lines]))

    def of_type(self, type_: str) -> list[Resource]:
        """Return the resources of a type, such as `aws:ec2/subnet:Subnet`."""
        return self.resources.of_type(type_)


def run(
    program: Callable[[], object] | str | Path,
    *,
    stack: str = "test",
    config: Mapping[str, Any] | None = None,
    mocks: Mocks | None = None,
    project: str = "project",
) -> Result:
    """Run a program with mocks and return its resources and outputs. Errors in the program propagate to the caller.

    Args:
        program: A function, or the path of a `__main__.py`.
        config: Stack configuration, with keys such as `aws:region`. Keys without a namespace belong to the project.
    """
    mocks = mocks or Mocks()
    values = {"gcp:project": gcp.PROJECT, **(config or {})}
    outputs: dict[str, Any] = {}
    mocks.config, monitor, folder = values, Monitor(mocks), ExitStack()

    def main() -> pulumi.Output[None]:
        _ = (
            program()
            if callable(program)
            else runpy.run_path(folder.enter_context(program_folder(program)), run_name="__main__")
        )
        exported = getattr(pulumi.runtime.get_root_resource(), "outputs", {})
        return pulumi.Output.from_input(exported).apply(outputs.update)

    # With a shared event loop, one test's unfinished work would reach the next test's mocks.
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    loop.set_default_executor(ThreadPoolExecutor(MAX_REGISTRATIONS))
    try:
        set_root_resource(None)  # type: ignore[arg-type]  # The mocks then create a stack without outputs.
        pulumi.runtime.set_mocks(mocks, project=project, stack=stack, preview=False, monitor=monitor)
        loop.run_until_complete(load_mock_features())
        pulumi.runtime.set_all_config(
            {key if ":" in key else f"{project}:{key}": config_text(value) for key, value in values.items()}
        )
        pulumi.runtime.test(main)()  # type: ignore[no-untyped-call]
    except BaseException:
        ignore_copies_of_error(loop)
        raise
    finally:
        folder.close()
        pulumi.runtime.set_all_config({})
        set_root_resource(None)  # type: ignore[arg-type]
        unfinished = asyncio.all_tasks(loop)
        for task in unfinished:
            task.cancel()
        loop.run_until_complete(asyncio.gather(*unfinished, return_exceptions=True))
        loop.close()
        asyncio.set_event_loop(None)
        gc.enable()  # A stack file's program turns the collector off.
    return Result(mocks.resources, outputs, monitor)


@contextmanager
def program_folder(program: str | Path) -> Iterator[str]:
    """Work and import in the program's folder, as Pulumi does. Yield the program's absolute path.

    The modules that the program imports from there may create resources, so the next run imports them again.
    """
    path, before = Path(program).resolve(strict=True), set(sys.modules)
    folder = path if path.is_dir() else path.parent
    sys.path.insert(0, str(folder))
    try:
        with chdir(folder):
            yield str(path)
    finally:
        sys.path.remove(str(folder))
        own = {entry.name.removesuffix(".py") for entry in folder.iterdir()} - {"kube_ha"}
        for name in [name for name in sys.modules.keys() - before if name.partition(".")[0] in own]:
            if str(folder / name.partition(".")[0]) in repr(sys.modules[name]):
                forget(name)


def forget(module: str) -> None:
    package, _, attribute = module.rpartition(".")
    del sys.modules[module]
    if package in sys.modules:
        vars(sys.modules[package]).pop(attribute, None)


def ignore_copies_of_error(loop: asyncio.AbstractEventLoop) -> None:
    """Keep a failed program's other futures from logging the same error when they are garbage collected.

    That would happen during a later test.
    """
    loop.set_exception_handler(lambda *_: None)


def run_stack(stack: str, folder: str | Path = ".", *, mocks: Mocks | None = None) -> Result:
    """Run the stack `stacks/Pulumi.<stack>.yaml` of a project created by `kube-ha new`."""
    file = Path(folder) / "stacks" / f"Pulumi.{stack}.yaml"
    if not file.is_file():
        raise FileNotFoundError(f"stack {stack} not found: there is no file {file}")
    config = state_secrets.read(file).get("config") or {}
    plain = {key: SECRET if isinstance(value, dict) and "secure" in value else value for key, value in config.items()}
    return run(Path(folder) / "__main__.py", stack=stack, config=plain, mocks=mocks, project=NAMESPACE)
