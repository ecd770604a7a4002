"""Add the behaviour of pulumi-terraform-bridge to a mock provider."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import grpc

from kube_ha.offline.plugins.messages import to_dict
from kube_ha.offline.plugins.mock_provider import Plugin

SIGNATURE: Final = "4dabf18193072939515e22adb298388d"
ASSET: Final = "c44067f5952c0a294b673a41bacd8c17"


class Bridge(Plugin):
    def __init__(self, mock: Plugin) -> None:
        super().__init__(mock.version)
        self.mock = mock

    def Configure(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Configure(request, context)

    def Check(self, request: Any, context: grpc.ServicerContext) -> Any:
        for path in asset_paths(to_dict(request.news)):
            try:
                path.open("rb").close()
            except OSError as error:
                reason = str(error.strerror).lower()
                context.abort(grpc.StatusCode.UNKNOWN, f"failed to open asset file '{path}': open {path}: {reason}")
        return self.mock.Check(request, context)

    def Diff(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Diff(request, context)

    def Create(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Create(request, context)

    def Update(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Update(request, context)

    def Read(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Read(request, context)

    def Delete(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Delete(request, context)

    def Invoke(self, request: Any, context: grpc.ServicerContext) -> Any:
        return self.mock.Invoke(request, context)


def asset_paths(value: Any) -> Iterator[Path]:
    if isinstance(value, dict) and value.get(SIGNATURE) == ASSET:
        if value.get("path"):
            yield Path(value["path"]).absolute()
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from asset_paths(item)
