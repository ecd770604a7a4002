"""`make check`: what would stop an `up` in a cloud's account, and what it costs, before anything is made; and whether a
load balancer that is a team's own behaves, once the stack is up.
"""

from kube_ha.cli import balancer, balancer_check, cloud_commands, configuration, kubeconfig
from kube_ha.cli.engine import Engine
from kube_ha.cli.finding import Finding, Kind, note
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.progress import console, say, step


def check(engine: Engine) -> int:
    """Look, and say all of it; the exit status is 1 where there is a problem.

    Raises:
        RefusedError: there is nothing to look at.
    """
    settings = configuration.settings(engine)
    has_own = settings.load_balancer.endpoint is not None
    if settings.cloud is Cloud.LOCAL and not has_own:
        raise RefusedError(f"stack {engine.stack} is local: there is no cloud account to check")
    found = [] if settings.cloud is Cloud.LOCAL else account(engine, settings)
    return tell(engine.stack, [*found, *(behaviour(engine, settings) if has_own else ())])


def refuse(engine: Engine) -> None:
    """Refuse an `up` if `check` finds a problem in the account.

    Raises:
        RefusedError: it would fail.
    """
    settings = configuration.settings(engine)
    if settings.cloud is not Cloud.LOCAL and tell(engine.stack, account(engine, settings)) != 0:
        raise RefusedError(
            f"stack {engine.stack}: nothing was created, because `up` would fail on the problems above; to skip"
            f" this check: `pulumi up --stack {engine.stack}`"
        )


def account(engine: Engine, settings: Settings) -> list[Finding]:
    """The findings on a cloud's account, in the order in which they are printed."""
    commands = cloud_commands.of(settings.cloud)
    with step(f"account of {engine.stack}"):
        return commands.check_account(engine.stack, settings, configuration.provider(engine, settings.cloud))


def behaviour(engine: Engine, settings: Settings) -> list[Finding]:
    """How a load balancer does that is a team's own; it leads nowhere before the stack is up."""
    if not engine.resources():
        return [note("your load balancer: checked once the stack is up")]
    with step(f"load balancer of {engine.stack}"):
        return list(balancer_check.findings(kubeconfig.of(engine), balancer.nodes(engine, settings)))


def tell(stack: str, found: list[Finding]) -> int:
    """Say it, a line each; 1 where there is a problem."""
    console.print(f"stack {stack}:")
    for one in found:
        say(f"  {one}")
    return int(any(one.kind is Kind.PROBLEM for one in found))
