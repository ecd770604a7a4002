"""Connect to all hosts of a stack at once, and check them. This changes nothing on the hosts."""

import time
from dataclasses import dataclass

from kube_ha.components.platform_spec import UNKNOWN
from kube_ha.hosts import checks, facts
from kube_ha.hosts.facts import Facts
from kube_ha.hosts.ssh import HostError, HostKeyError, Ssh, Target, TooManyKeysError, UnreachableError
from kube_ha.node.agent.base.parallel import parallel_map
from kube_ha.settings.hosts import HostSettings
from kube_ha.settings.stack import Settings


@dataclass(frozen=True)
class Survey:
    facts: dict[str, Facts]
    problems: list[str]
    warnings: list[str]
    skipped: list[str]
    """Names of the hosts that a preview cannot reach, because their addresses or keys are not known yet."""


def target(settings: Settings, host: HostSettings) -> Target:
    options = settings.ssh.model_dump(exclude_none=True)
    return Target(name=host.name, destination=host.ssh or host.address, host_key=host.host_key or "", **options)


def survey(settings: Settings, uid: str, *, wait_seconds: float = 0) -> Survey:
    """Check the hosts. `wait_seconds` is the time that a new machine gets to finish booting."""
    known = [host for host in settings.hosts if UNKNOWN not in host.address + target(settings, host).model_dump_json()]
    deadline = time.monotonic() + wait_seconds
    results = parallel_map(lambda host: read_facts(settings, host, deadline), known)
    found = {host.name: result for host, result in zip(known, results, strict=True) if isinstance(result, Facts)}
    errors = dict.fromkeys(str(result) for result in results if isinstance(result, HostError))
    return Survey(
        facts=found,
        problems=[*errors, *checks.problems(settings, uid, found)],
        warnings=[*checks.warnings(found), *checks.running_host_warnings(settings, uid, found)],
        skipped=[host.name for host in settings.hosts if host not in known],
    )


def read_facts(settings: Settings, host: HostSettings, deadline: float) -> Facts | HostError:
    while True:
        is_last_attempt = time.monotonic() >= deadline
        try:
            with Ssh(target(settings, host)) as ssh:
                found = facts.read(ssh, host.etcd_device or "")
            # Some clouds attach the private network after the boot.
            has_address = any(text.startswith(f"{host.address}/") for text in found.addresses)
            if is_last_attempt or (has_address and not found.booting):
                return found
        except HostError as error:
            if (
                is_last_attempt
                or isinstance(error, HostKeyError | TooManyKeysError)
                or not isinstance(error, UnreachableError)
            ):
                return error
        time.sleep(3)
