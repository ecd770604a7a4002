"""`kube-ha check`: finds problems in a cloud account and estimates the cost before anything is created.

On a deployed stack it also tests the user's own load balancer, if there is one.
"""

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.balancers import balancer, balancer_check
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.operations.base.finding import Finding, Kind, note
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud
from kube_ha.policy.clusters import MANAGED
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.progress import console, print_info, print_json, step, warn


def check(engine: Engine, *, as_json: bool = False) -> int:
    """Check the stack's cloud account and the user's own load balancer, and print the results.

    Return 1 if there is a problem, otherwise 0.

    Raises:
        RefusedError: The stack has neither a cloud account nor an existing load balancer to check.
    """
    settings = configuration.load_settings(engine)
    has_own_balancer = settings.load_balancer.endpoint is not None
    if settings.cloud is Cloud.LOCAL and not has_own_balancer:
        raise RefusedError(f"stack {engine.stack} runs on this host, so there is no cloud account to check")
    commands = cloud_commands.for_cloud(settings.cloud)
    findings = account_findings(engine, settings) if commands.has_account else commands.check_machines(engine, settings)
    findings += balancer_findings(engine, settings) if has_own_balancer else []
    return print_findings(engine.stack, findings, as_json=as_json)


def require_usable_account(engine: Engine) -> None:
    """Raise `RefusedError` if the cloud account has a problem that would make an update fail.

    A running managed cluster gets only a warning, because the update may not need the version, machine type or quota
    that is no longer available.
    """
    settings = configuration.load_settings(engine)
    has_account = cloud_commands.for_cloud(settings.cloud).has_account
    if not has_account or print_findings(engine.stack, account_findings(engine, settings)) == 0:
        return
    if any(resource["type"] in MANAGED for resource in engine.resources()):
        warn("the cluster is already running, so the update continues. The problems above can make new resources fail")
    else:
        raise RefusedError(
            f"stack {engine.stack} was not changed, because the check of the cloud account found problems."
            " Fix the problems listed above. To update the stack without this check, run `pulumi up --stack"
            f" {engine.stack}`"
        )


def account_findings(engine: Engine, settings: Settings) -> list[Finding]:
    commands = cloud_commands.for_cloud(settings.cloud)
    with step(f"checking the cloud account of {engine.stack}"):
        return commands.check_account(engine.stack, settings, configuration.provider_config(engine, settings.cloud))


def balancer_findings(engine: Engine, settings: Settings) -> list[Finding]:
    if not engine.resources():
        return [note("your load balancer can be checked only after the stack is deployed")]
    with step(f"checking the load balancer of {engine.stack}"):
        return list(
            balancer_check.findings(kubeconfig.admin_kubeconfig(engine), balancer.backend_nodes(engine, settings))
        )


def print_findings(stack: str, findings: list[Finding], *, as_json: bool = False) -> int:
    if as_json:
        print_json([{"kind": finding.kind.name.lower(), "text": finding.text.strip()} for finding in findings])
    else:
        console.print(f"stack {stack}:")
        for finding in findings:
            print_info(f"  {finding}")
    return int(any(finding.kind is Kind.PROBLEM for finding in findings))
