"""The agent's command line.

python -m kube_ha.node.agent run                 run all steps, then monitor them
python -m kube_ha.node.agent run --step etcd     run one step once
python -m kube_ha.node.agent steps               list this machine's steps in order
"""

import argparse
import gc
import os
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from pydantic import ValidationError

from kube_ha.node.agent.loop import Loop
from kube_ha.node.agent.steps import steps_of
from kube_ha.node.base.cloud import Cloud, CloudError, Instance, LaunchHooks
from kube_ha.node.base.log import Log
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import Context, Paths, Step
from kube_ha.node.base.systemd import Systemd
from kube_ha.node.boot.identity import complete, load_instance
from kube_ha.node.clouds import connect
from kube_ha.node.healing.heartbeat_step import HeartbeatWriter
from kube_ha.node.healing.rolling import Rolling
from kube_ha.node.healing.status import Reporter, serve


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(prog="kube-ha-agent", description=__doc__.splitlines()[0] if __doc__ else None)
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", help="run all steps that set up this machine, then keep checking their health")
    run.add_argument("--step", help="run only this step, once")
    commands.add_parser("steps", help="list the steps that set up this machine, in the order in which they run")
    options = parser.parse_args(arguments)
    # PYTHONPATH is only for this process. apt hooks and other system Python programs use their own libraries.
    os.environ.pop("PYTHONPATH", None)

    context = create_context(Log(), Paths())
    steps = steps_of(context.machine)
    if options.command == "steps":
        print("\n".join(step.name for step in steps))
    elif options.step is None:
        run_forever(context, steps)
    else:
        find_step(steps, options.step).run(context)


def create_context(log: Log, paths: Paths) -> Context:
    """Build the `Context` that all agent steps share, from the machine configuration and the instance metadata.

    Wait until the cloud returns the instance metadata.
    """
    document = read_document(paths.machine)
    os.environ["PATH"] = f"{paths.binaries}:{os.environ.get('PATH', '')}"
    cloud = connect(document.cloud, document.bucket)
    if isinstance(cloud, LaunchHooks):
        # This must not wait for the machine's name, which the previous instance may hold until this one is in service.
        threading.Thread(target=enter_service, args=(cloud, log), daemon=True).start()
    instance = _wait_for_instance(cloud, log, paths.state)
    machine = complete(document, instance)
    return Context(
        machine=machine, cloud=cloud, instance=instance, log=log, services=Systemd(paths.units), paths=paths
    )  # fmt: skip


def read_document(path: Path) -> Machine:
    try:
        return Machine.model_validate_json(path.read_bytes())
    except OSError as error:
        raise SystemExit(
            f"cannot read {path}: {error.strerror}. Check that cloud-init wrote it from the user data"
        ) from None
    except ValidationError as error:
        raise SystemExit(f"{path}: {error}") from None


def find_step(steps: Sequence[Step], name: str) -> Step:
    for step in steps:
        if step.name == name:
            return step
    raise SystemExit(
        f"unknown step {name!r}. Set --step to one of this machine's steps: {', '.join(step.name for step in steps)}"
    )


def run_forever(context: Context, steps: Sequence[Step]) -> None:
    reporter = Reporter(context)
    serve(context, reporter)
    HeartbeatWriter(context, reporter).start()
    loop = Loop(context, steps, reporter)
    # Imported modules are never freed, so the garbage collector can skip them.
    gc.freeze()
    loop.forever(Rolling(context, loop.leave))


def enter_service(cloud: LaunchHooks, log: Log) -> None:
    while True:
        try:
            if cloud.enter_service():
                return
        except Exception as error:
            log.changed("launch", f"cannot notify the cloud that the agent has started: {describe_error(error)}")
        time.sleep(2)


def _wait_for_instance(cloud: Cloud, log: Log, state: Path) -> Instance:
    while True:
        try:
            return load_instance(cloud, state)
        except CloudError as error:
            log.changed("cloud", f"waiting: {error}")
            time.sleep(0.5)


if __name__ == "__main__":
    main()
