"""The mock provider's connection to the AWS emulator. It never connects to a real account."""

import os
import re
import threading
from functools import cached_property
from typing import Any, Final

import boto3
from botocore.config import Config

from tests.emulation.providers.aws import service_model

ENDPOINT_VARIABLE: Final = "KUBE_HA_AWS_ENDPOINT"
"""Environment variable with the emulator's URL.

If it is unset, the mock provider starts an emulator in its own process, which is enough for a preview.
"""

READ_TIMEOUT_SECONDS: Final = 600
"""Read timeout. It is long because the emulator may run on a busy machine."""

LOOPBACK: Final = "http://127.0.0.1:"
DEPLOYER: Final = "deployer"
"""Access key of the mock provider, by which the emulator records its calls."""


class NoEmulatorError(Exception):
    """The endpoint is not an emulator on this machine."""


class Aws:
    """boto3 clients for the emulator.

    Requests are sent one at a time, because the emulator allocates addresses and names without a lock.
    """

    def __init__(self, endpoint: str, region: str, account: str = "", key: str = "emulated") -> None:
        if not endpoint.startswith(LOOPBACK):
            raise NoEmulatorError(f"{ENDPOINT_VARIABLE}: got {endpoint!r}; accepted: {LOOPBACK}<port>")
        self.region = region
        self._endpoint, self._account, self._key = endpoint, account, key
        self._lock = threading.RLock()
        self._clients: dict[str, Any] = {}
        self._regions = {region: self}

    def in_region(self, region: str | None) -> Aws:
        """Return the clients for a resource's own `region` argument, or these clients if it has none."""
        with self._lock:
            if region and region not in self._regions:
                self._regions[region] = Aws(self._endpoint, region, self._account, self._key)
                self._regions[region]._lock = self._lock
            return self._regions[region or self.region]

    def __call__(self, service: str, operation: str, **parameters: Any) -> Any:
        """Validate a request against the AWS service model and send it. Parameters that are None are omitted.

        Raises:
            ParamValidationError: The request does not match the service model.
            ClientError: The emulator rejected the request.
        """
        arguments = {name: value for name, value in parameters.items() if value is not None}
        with self._lock:
            client = self.client(service)
            service_model.check(client, operation, arguments)
            return getattr(client, operation)(**arguments)

    def check(self, service: str, operation: str, **parameters: Any) -> None:
        """Validate a request without sending it. Use this for operations that the emulator does not support."""
        arguments = {name: value for name, value in parameters.items() if value is not None}
        with self._lock:
            service_model.check(self.client(service), operation, arguments)

    @cached_property
    def account(self) -> str:
        return str(self("sts", "get_caller_identity")["Account"])

    @cached_property
    def zones(self) -> tuple[str, ...]:
        return tuple(zone["ZoneName"] for zone in self("ec2", "describe_availability_zones")["AvailabilityZones"])

    def client(self, service: str) -> Any:
        if service not in self._clients:
            self._clients[service] = boto3.client(
                service,
                region_name=self.region,
                endpoint_url=self._endpoint,
                aws_access_key_id=self._key,
                aws_secret_access_key="emulated",  # noqa: S106 - the emulator accepts any key
                config=Config(
                    retries={"total_max_attempts": 1},
                    s3={"addressing_style": "path"},
                    read_timeout=READ_TIMEOUT_SECONDS,
                ),
            )
            if service == "s3control":
                self._clients[service].meta.events.register("before-send", self._remove_host_prefix)
            if self._account:
                self._clients[service].meta.events.register("before-send", self._choose_account)
        return self._clients[service]

    def _remove_host_prefix(self, request: Any, **_: Any) -> None:
        """S3 Control puts the account's ID in front of the emulator's address."""
        request.url = re.sub(r"//\d{12}\.", "//", request.url)

    def _choose_account(self, request: Any, **_: Any) -> None:
        request.headers["x-moto-account-id"] = self._account


def endpoint() -> str:
    """Return the emulator's URL. Start an emulator in this process if the environment does not set one."""
    configured = os.environ.get(ENDPOINT_VARIABLE)
    if configured:
        return configured
    from tests.emulation.providers.aws import emulator

    return emulator.start()
