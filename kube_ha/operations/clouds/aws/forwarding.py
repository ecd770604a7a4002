"""Forwards a local port to the API server through AWS Session Manager. Machines have no public address and no SSH.

This is equivalent to `aws ssm start-session --document-name AWS-StartPortForwardingSessionToRemoteHost`.
"""

import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from kube_ha.node.base.machine import Role
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws import plugin
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.platforms.aws_tags import CLUSTER_TAG, ROLE_TAG

DOCUMENT: Final = "AWS-StartPortForwardingSessionToRemoteHost"
TOKEN: Final = "AWS_SSM_START_SESSION_RESPONSE"  # noqa: S105 - the name of an environment variable
STOP_SECONDS: Final = 5.0
MAX_INSTANCE_IDS: Final = 100
"""Maximum number of instance IDs in one Session Manager query."""


class SessionManager:
    """Opens port-forwarding sessions to the API server through AWS Session Manager."""

    def __init__(self, aws: Aws, stack: str, program: Path, target: tuple[str, int]) -> None:
        self.aws, self.stack, self.program, self.target = aws, stack, program, target

    def open(self, port: int, *, avoid: str) -> PluginSession:
        with explain_errors(self.aws.profile):
            machines = self.machines()
            via = next((machine for machine in machines if machine != avoid), machines[0])
            host, remote = self.target
            request = {
                "Target": via,
                "DocumentName": DOCUMENT,
                "Parameters": {"host": [host], "portNumber": [str(remote)], "localPortNumber": [str(port)]},
                "Reason": f"kube-ha: the API of {self.stack}",
            }
            return PluginSession(self.aws, self.program, request)

    def machines(self) -> Sequence[str]:
        """Return the stack's online instances, control plane nodes first. Raise `RefusedError` if there are none."""
        filters = [
            {"Name": f"tag:{CLUSTER_TAG}", "Values": [self.stack]},
            {"Name": "instance-state-name", "Values": ["running"]},
        ]
        reservations = self.aws.list_all("ec2", "describe_instances", "Reservations", Filters=filters)
        instances = [instance for reservation in reservations for instance in reservation["Instances"]]
        master = {"Key": ROLE_TAG, "Value": str(Role.MASTER)}
        running = [
            instance["InstanceId"]
            for instance in sorted(instances, key=lambda instance: master not in instance["Tags"])
        ]
        if not running:
            raise RefusedError(
                f"cannot open a tunnel, because stack {self.stack} has no running machine in {self.aws.region}."
                " Check the machines with `kube-ha status`"
            )
        # Workers do not support sessions, and there can be a thousand of them.
        running = running[:MAX_INSTANCE_IDS]
        id_filter = [{"Key": "InstanceIds", "Values": running}]
        information = self.aws.list_all(
            "ssm", "describe_instance_information", "InstanceInformationList", Filters=id_filter
        )
        ping_status = {instance["InstanceId"]: instance["PingStatus"] for instance in information}
        online = [machine for machine in running if ping_status.get(machine) == "Online"]
        if not online:
            raise RefusedError(
                "cannot open a tunnel, because none of these instances is online in Session Manager:"
                f" {', '.join(running)}. A new machine needs a minute or two to connect, so wait and try"
                " again. For other causes, see"
                " https://docs.aws.amazon.com/systems-manager/latest/userguide/session-manager-troubleshooting.html"
            )
        return online


class PluginSession:
    def __init__(self, aws: Aws, program: Path, request: dict[str, Any]) -> None:
        self.via = str(request["Target"])
        self._ssm = aws.client("ssm")
        response = self._ssm.start_session(**request)
        self._id = response["SessionId"]
        token = json.dumps({name: response[name] for name in ("SessionId", "TokenValue", "StreamUrl")})
        endpoint = str(self._ssm.meta.endpoint_url)
        command = [str(program), TOKEN, aws.region, "StartSession", "", json.dumps(request), endpoint]
        self._output: IO[str] = tempfile.TemporaryFile("w+")  # noqa: SIM115 - closed with the session
        self._process = subprocess.Popen(
            command,
            env={**os.environ, **credentials(aws), TOKEN: token},
            stdin=subprocess.DEVNULL,
            stdout=self._output,
            stderr=subprocess.STDOUT,
            # Keep Ctrl-C away from the plugin, because `close` stops it.
            start_new_session=True,
        )

    def ended(self) -> str | None:
        if self._process.poll() is None:
            return None
        self._output.seek(0)
        lines = [line.strip() for line in self._output if line.strip()]
        return lines[-1] if lines else f"{plugin.NAME} exited with code {self._process.returncode}"

    def close(self) -> None:
        """Stop the `session-manager-plugin` process, then terminate the session in AWS in case the plugin did not."""
        with suppress(ProcessLookupError):
            self._process.send_signal(signal.SIGINT)
        try:
            self._process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._output.close()
        with suppress(BotoCoreError, ClientError):
            self._ssm.terminate_session(SessionId=self._id)


def credentials(aws: Aws) -> dict[str, str]:
    """Return the AWS credentials as environment variables for `session-manager-plugin`.

    The plugin cannot find them itself, because it does not know which IAM roles the stack assumes.
    """
    frozen = aws.session.get_credentials().get_frozen_credentials()
    names = {"AWS_ACCESS_KEY_ID": frozen.access_key, "AWS_SECRET_ACCESS_KEY": frozen.secret_key}
    return {**names, **({"AWS_SESSION_TOKEN": frozen.token} if frozen.token else {})}
