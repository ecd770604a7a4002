"""Execute the steps that inject faults."""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.crds import create_crds
from kube_ha.drills.clients.drain import drain
from kube_ha.drills.clouds.injector import Injector
from kube_ha.drills.fault import (
    Configure,
    Cut,
    Define,
    Drain,
    Fill,
    Inject,
    Isolate,
    Kill,
    Overload,
    PowerOff,
    Signal,
    Slow,
    Wipe,
)


def step_label(step: Inject, targets: Sequence[str]) -> str:
    match step:
        case Cut(how=how):
            action = f"cut ({how})"
        case Signal(program=program, signal=signal):
            action = f"SIG{signal} to {program} on"
        case Isolate():
            action = "isolate from its peers"
        case Slow(what=resource):
            action = f"slow {resource} of"
        case Define(count=count):
            return f"{count} CustomResourceDefinitions"
        case Configure(broken=broken):
            return "set a broken flag" if broken else "change a flag"
        case Overload(how=load):
            action = f"a tenant's load ({load}) on"
        case Fill():
            action = "fill the disk of"
        case _:
            action = type(step).__name__.lower().replace("poweroff", "power off")
    return f"{action} {' and '.join(targets)}"


def inject_step(step: Inject, targets: Sequence[str], injector: Injector, api: Api) -> None:
    """Inject the step's fault into all targets in parallel.

    Raises:
        InjectionError, ApiError: The injection failed for a target.
    """
    if isinstance(step, Define):
        create_crds(api, step.count)
        return
    if isinstance(step, Configure):
        injector.change_flag(broken=step.broken)
        return
    action = _action_for(step, injector, api)
    with ThreadPoolExecutor(max_workers=len(targets)) as pool:
        list(pool.map(action, targets))


def _action_for(step: Inject, injector: Injector, api: Api) -> Callable[[str], None]:
    if isinstance(step, Cut):
        return lambda name: injector.cut(name, step.how)
    if isinstance(step, Isolate):
        return lambda name: injector.cut(name, "peers")
    if isinstance(step, Drain):
        return lambda name: drain(api, name)
    if isinstance(step, Signal):
        return lambda name: injector.signal(name, step.program, step.signal)
    if isinstance(step, Slow):
        return lambda name: injector.slow(name, step.what)
    simple = {Kill: injector.kill, PowerOff: injector.power_off, Wipe: injector.wipe, Fill: injector.fill}
    return simple[type(step)]
