"""The names that kube-ha needs from modules that Pulumi's SDK does not document. No other module imports them."""

import inspect
from typing import Any, Final

import pulumi

TESTED: Final = ("3.231.0", "3.272.0")
"""Oldest and newest tested version of the SDK."""

try:
    from pulumi.resource import DependencyResource
    from pulumi.runtime.config import CONFIG, get_config_env
    from pulumi.runtime.invoke import invoke_async
    from pulumi.runtime.mocks import MockMonitor
    from pulumi.runtime.proto.resource_pb2_grpc import ResourceMonitorStub
    from pulumi.runtime.rpc import is_rpc_secret, unwrap_rpc_secret
    from pulumi.runtime.settings import get_monitor, monitor_supports_feature, set_root_resource
    from pulumi.runtime.sync_await import _sync_await as sync_await
except ImportError as error:
    raise pulumi.RunError(
        f"kube-ha does not work with the installed version of Pulumi's SDK: {error}. Upgrade kube-ha, or run"
        f" `pip install 'pulumi>={TESTED[0]},<={TESTED[1]}'`"
    ) from None

# From 3.279, the CLI's launcher catches this class without checking that the SDK has it. With an older SDK, every error
# of a program would end in an AttributeError and a traceback.
vars(pulumi.runtime.settings).setdefault("_ErrorAlreadyReported", type("_ErrorAlreadyReported", (Exception,), {}))

__all__ = [
    "CONFIG",
    "DependencyResource",
    "MockMonitor",
    "ResourceMonitorStub",
    "get_config_env",
    "get_monitor",
    "invoke_async",
    "is_rpc_secret",
    "load_mock_features",
    "set_root_resource",
    "sync_await",
    "unwrap_rpc_secret",
]


async def load_mock_features() -> None:
    """Let an older SDK learn that the mocks support transforms. Newer SDKs ask in `set_mocks`."""
    ask: Any = monitor_supports_feature
    if inspect.iscoroutinefunction(ask):
        for feature in ("transforms", "invokeTransforms", "parameterization"):
            await ask(feature)
