"""A port of this machine, forwarded to a stack's API by AWS Session Manager: no machine has a public address or SSH.

The same session as `aws ssm start-session --document-name AWS-StartPortForwardingSessionToRemoteHost` opens.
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

from kube_ha.cli.aws import plugin, session
from kube_ha.cli.aws.session import Aws, explained
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.components.aws.policies import CLUSTER_TAG, ROLE_TAG
from kube_ha.node.boot.machine import Role

DOCUMENT: Final = "AWS-StartPortForwardingSessionToRemoteHost"
TOKEN: Final = "AWS_SSM_START_SESSION_RESPONSE"  # noqa: S105 - the name of what holds it
STOP_SECONDS: Final = 5.0
ASKED_AT_ONCE: Final = 100
"""Instances, of which Session Manager is asked whether it has a connection: its limit."""
TARGETS: Final = "aws:lb/targetGroup:TargetGroup"


def of(engine: Engine, host: str, port: int) -> "SessionManager":
    """To the API of a stack that is up. Raises `RefusedError` where the plugin is missing."""
    return SessionManager(session.of(engine), engine.cluster, plugin.checked(), (host, port))


def seen(engine: Engine) -> str:
    """The control plane nodes' health, by the load balancer."""
    groups = [one["outputs"]["arn"] for one in engine.resources() if one["type"] == TARGETS]
    if not groups:
        return ""
    aws = session.of(engine)
    with explained(aws.profile):
        found = aws.client("elbv2").describe_target_health(TargetGroupArn=groups[0])["TargetHealthDescriptions"]
    ready = sum(one["TargetHealth"]["State"] == "healthy" for one in found)
    return f"the load balancer finds {ready} of {len(found)} control plane nodes ready; "


class SessionManager:
    """See `kube_ha.cli.way_in.Forwarding`."""

    def __init__(self, aws: Aws, stack: str, program: Path, target: tuple[str, int]) -> None:
        self.aws, self.stack, self.program, self.target = aws, stack, program, target

    def open(self, port: int, *, avoid: str) -> "Carrier":
        """Through a machine that AWS has a connection to."""
        with explained(self.aws.profile):
            machines = self.machines()
            via = next((machine for machine in machines if machine != avoid), machines[0])
            host, remote = self.target
            asked = {
                "Target": via,
                "DocumentName": DOCUMENT,
                "Parameters": {"host": [host], "portNumber": [str(remote)], "localPortNumber": [str(port)]},
                "Reason": f"kube-ha: the API of {self.stack}",
            }
            return Carrier(self.aws, self.program, asked)

    def machines(self) -> Sequence[str]:
        """Those of the stack that can carry a session, masters first.

        Raises:
            RefusedError: there is none.
        """
        filters = [
            {"Name": f"tag:{CLUSTER_TAG}", "Values": [self.stack]},
            {"Name": "instance-state-name", "Values": ["running"]},
        ]
        reservations = self.aws.listed("ec2", "describe_instances", "Reservations", Filters=filters)
        found = [one for reservation in reservations for one in reservation["Instances"]]
        master = {"Key": ROLE_TAG, "Value": str(Role.MASTER)}
        running = [one["InstanceId"] for one in sorted(found, key=lambda one: master not in one["Tags"])]
        if not running:
            raise RefusedError(f"stack {self.stack} has no running machine in {self.aws.region}")
        # Workers have no session, and may be a thousand.
        running = running[:ASKED_AT_ONCE]
        wanted = [{"Key": "InstanceIds", "Values": running}]
        told = self.aws.listed("ssm", "describe_instance_information", "InstanceInformationList", Filters=wanted)
        known = {one["InstanceId"]: one["PingStatus"] for one in told}
        online = [machine for machine in running if known.get(machine) == "Online"]
        if not online:
            raise RefusedError(
                f"Session Manager has a connection to none of {', '.join(running)}: a machine that has just booted"
                " takes a minute or two; https://docs.aws.amazon.com/systems-manager/latest/userguide/"
                "session-manager-troubleshooting.html says what else it may be"
            )
        return online


class Carrier:
    """A session, and the program that carries it."""

    def __init__(self, aws: Aws, program: Path, asked: dict[str, Any]) -> None:
        self.via = str(asked["Target"])
        self._ssm = aws.client("ssm")
        answer = self._ssm.start_session(**asked)
        self._id = answer["SessionId"]
        token = json.dumps({name: answer[name] for name in ("SessionId", "TokenValue", "StreamUrl")})
        command = [program, TOKEN, aws.region, "StartSession", "", json.dumps(asked), self._ssm.meta.endpoint_url]
        self._said: IO[str] = tempfile.TemporaryFile("w+")  # noqa: SIM115 - closed with the session
        self._process = subprocess.Popen(
            command,
            env={**os.environ, **credentials(aws), TOKEN: token},
            stdin=subprocess.DEVNULL,
            stdout=self._said,
            stderr=subprocess.STDOUT,
            # Ctrl-C is for us, who end it.
            start_new_session=True,
        )

    def ended(self) -> str | None:
        """With the last line that the program said."""
        if self._process.poll() is None:
            return None
        self._said.seek(0)
        lines = [line.strip() for line in self._said if line.strip()]
        return lines[-1] if lines else f"{plugin.NAME} ended with {self._process.returncode}"

    def close(self) -> None:
        """The program first, which ends the session itself if it can."""
        with suppress(ProcessLookupError):
            self._process.send_signal(signal.SIGINT)
        try:
            self._process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._said.close()
        with suppress(BotoCoreError, ClientError):
            self._ssm.terminate_session(SessionId=self._id)


def credentials(aws: Aws) -> dict[str, str]:
    """Ours, for a program that looks for its own: it knows nothing of a stack's roles."""
    found = aws.session.get_credentials().get_frozen_credentials()
    names = {"AWS_ACCESS_KEY_ID": found.access_key, "AWS_SECRET_ACCESS_KEY": found.secret_key}
    return {**names, **({"AWS_SESSION_TOKEN": found.token} if found.token else {})}
