"""Run a script on an instance with Systems Manager's Run Command, which needs neither SSH nor the API server."""

import base64
import gzip
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.node.base.scripts import with_variables
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.toolchain.progress import print_info

MAX_OUTPUT: Final = 23_000
"""Limit for the encoded output. AWS returns only the first 24,000 characters."""
TIMEOUT_SECONDS: Final = 60
POLL_SECONDS: Final = 1.0
UNFINISHED: Final = ("Pending", "InProgress", "Delayed")
PACK: Final = with_variables(Path(__file__).with_suffix(".sh"), limit=MAX_OUTPUT)


def run(aws: Aws, instance: str, script: str) -> str:
    """Run a shell script as root, and return as many of its last lines as AWS's limit allows."""
    ssm = aws.client("ssm")
    with explain_errors(aws.profile):
        try:
            command = ssm.send_command(
                InstanceIds=[instance],
                DocumentName="AWS-RunShellScript",
                Comment="kube-ha logs",
                TimeoutSeconds=TIMEOUT_SECONDS,
                Parameters={
                    "commands": [f"output=$(\n{script}\n) || exit\n{PACK}"],
                    "executionTimeout": [str(TIMEOUT_SECONDS)],
                },
            )["Command"]["CommandId"]
        except ssm.exceptions.InvalidInstanceId:
            raise RefusedError(
                f"instance {instance} is not online in Systems Manager. A new machine needs a minute or two to connect,"
                " and a worker needs kube-ha:machines.workerSessionManager"
            ) from None
        result = await_result(ssm, command, instance)
    if result["Status"] != "Success":
        raise RefusedError(
            f"Run Command on instance {instance} has the status {result['Status']}"
            f" ({result.get('StandardErrorContent', '').strip() or 'no error output'}). Check the instance in the EC2"
            " console"
        )
    omitted, packed = result["StandardOutputContent"].split()
    if int(omitted):
        print_info(f"{omitted} older lines are left out, because AWS limits the size of a command's output")
    return gzip.decompress(base64.b64decode(packed)).decode(errors="replace")


def await_result(ssm: Any, command: str, instance: str) -> dict[str, Any]:
    result: dict[str, Any] = {"Status": UNFINISHED[0]}
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while result["Status"] in UNFINISHED and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
        # The API is eventually consistent.
        with suppress(ssm.exceptions.InvocationDoesNotExist):
            result = ssm.get_command_invocation(CommandId=command, InstanceId=instance)
    return result
