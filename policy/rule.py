"""Base classes for policy rules. Rules depend on neither Pulumi nor its policy SDK."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

from kube_ha.policy.resources import Resource, Stack
from kube_ha.settings.plans.scenarios import Scenario

Config = Mapping[str, Any]
"""A rule's settings with defaults filled in."""

ALL_RESOURCES: Final = "allResources"

ResourceCheck = Callable[[Resource, Config], Iterator[str]]
StackCheck = Callable[[Resource, Stack, Config], Iterator[str]]
"""Type of a function that checks a resource together with the rest of the stack. It yields one message for each
problem.
"""


class Severity(StrEnum):
    LOW = "low"
    MEDIUM = "medium"
    HIGH = "high"
    CRITICAL = "critical"


class Level(StrEnum):
    """Enforcement level. An advisory violation is reported, and a mandatory violation stops the update."""

    ADVISORY = "advisory"
    MANDATORY = "mandatory"


Levels = Mapping[Scenario, Level]

ALWAYS: Final[Levels] = dict.fromkeys(Scenario, Level.MANDATORY)
"""Enforcement levels that make a rule mandatory in every scenario (development, production and critical). This is for
rules that protect privacy or data.
"""

NOT_IN_DEVELOPMENT: Final[Levels] = {**ALWAYS, Scenario.DEVELOPMENT: Level.ADVISORY}
"""Enforcement levels for a rule that is advisory in development, and mandatory in production and critical stacks.

Use them for availability rules that cost money to follow.
"""

ADVISORY: Final[Levels] = dict.fromkeys(Scenario, Level.ADVISORY)
CRITICAL_ONLY: Final[Levels] = {**ADVISORY, Scenario.CRITICAL: Level.MANDATORY}


class Framework(StrEnum):
    """An external set of compliance checks, such as a CIS benchmark, that kube-ha's rules refer to."""

    CHECKOV = "Checkov"
    CIS_EKS = "CIS Amazon EKS Benchmark 1.5.0"
    CIS_GKE = "CIS Google GKE Benchmark 1.6.0"
    CIS_AKS = "CIS Azure AKS Benchmark 1.7"


@dataclass(frozen=True)
class Identifier:
    framework: Framework
    reference: str


def checkov(*references: str) -> tuple[Identifier, ...]:
    """Return identifiers of Checkov checks, as of Checkov 3.3.30."""
    return tuple(Identifier(Framework.CHECKOV, reference) for reference in references)


@dataclass(frozen=True, kw_only=True)
class Rule:
    name: str
    why: str
    """Explanation of the risk that the rule prevents."""
    types: Sequence[str]
    """Resource types that the rule checks. `*` is a wildcard."""
    severity: Severity
    satisfy: str
    """Short instruction for complying with the rule."""
    levels: Levels = field(default_factory=lambda: NOT_IN_DEVELOPMENT)
    schema: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """Maps the name of each of the rule's settings to its JSON schema, which includes the default value."""
    identifiers: Sequence[Identifier] = ()
    waits_for_values: bool = False
    """Whether ordinary programs leave the checked values unknown in a preview. The update then checks the values."""

    @property
    def defaults(self) -> dict[str, Any]:
        return {name: schema["default"] for name, schema in self.schema.items()}

    def configured(self, overrides: Config) -> dict[str, Any]:
        """Return the settings with defaults filled in.

        Raises:
            ValueError: A setting is unknown.
        """
        unknown = sorted(set(overrides) - set(self.schema))
        if unknown:
            accepted = ", ".join(sorted(self.schema)) or "none"
            raise ValueError(
                f"policy {self.name} has no setting {', '.join(unknown)}. Remove it from the policy pack's"
                f" configuration. Valid settings: {accepted}"
            )
        return {**self.defaults, **overrides}


@dataclass(frozen=True, kw_only=True)
class ResourceRule(Rule):
    """A rule that checks a single resource before it is created."""

    check: ResourceCheck
    scope: Callable[[Resource], bool] | None = None
    """Function that selects resources. The rule checks the others only if a cluster uses them. None selects all."""


@dataclass(frozen=True, kw_only=True)
class StackRule(Rule):
    """A rule that checks a resource together with related resources, after the whole program has run."""

    check: StackCheck


def resource_rule(**fields: Any) -> Callable[[ResourceCheck], ResourceRule]:
    """Return a decorator that turns a function into a policy rule for single resources.

    The function's name is the rule's name, and its docstring is the description. The keyword arguments are fields of
    `Rule`.
    """
    if "scope" in fields:
        setting = {"type": "boolean", "default": False, "description": "Also check resources that no cluster uses."}
        fields["schema"] = {**fields.get("schema", {}), ALL_RESOURCES: setting}
    return lambda check: ResourceRule(**identity(check), **fields, check=check)


def stack_rule(**fields: Any) -> Callable[[StackCheck], StackRule]:
    """Return a decorator that turns a function into a policy rule with access to the whole stack.

    The function's name is the rule's name, and its docstring is the description. The keyword arguments are fields of
    `Rule`.
    """
    return lambda check: StackRule(**identity(check), **fields, check=check)


def identity(check: Callable[..., Iterator[str]]) -> dict[str, Any]:
    return {"name": check.__name__.replace("_", "-"), "why": " ".join((check.__doc__ or "").split())}
