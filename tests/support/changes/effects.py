"""Change every setting of a platform's stacks in both directions, and classify what each update would do."""

import json
import re
from collections import Counter, defaultdict
from dataclasses import dataclass, field

import pulumi

from kube_ha.reference import settings as reference
from kube_ha.settings.stack import load
from kube_ha.settings.traits import Effect
from tests.support.changes.examples import examples
from tests.support.changes.replacements import changed_paths, replacement_reasons
from tests.support.changes.updates import config_with, update
from tests.support.program.stacks import settings_of

POOLS = ("NodeGroup", "AgentPool", "NodePool", "Group")
POOL_NAMES = ("nodeGroupName", "agentPoolName", "name")
DISPOSABLE = {
    *("AccessEntry", "AccessPolicyAssociation", "IAMMember", "RoleAssignment", "RolePolicyAttachment"),
    *("AlertPolicy", "MetricAlarm", "NotificationChannel", "TopicSubscription", "Dashboard"),
    *("SecurityGroupIngressRule", "SecurityGroupEgressRule", "Addon", "Record", "HealthCheck", "BucketObjectv2"),
    *("SecretVersion", "SubnetCidrReservation"),
}
"""Resource types that hold no data and run no pods, so that an update may delete or replace them."""
ROLE_PARTS = ("Role", "RolePolicy", "FlowLog", "Selection")
"""Resource types without data that a role of the user may delete or replace."""

ROLLS = re.compile(
    r"LaunchTemplate (?!tags)|NodeGroup version|ManagedCluster kubernetesVersion|Cluster minMasterVersion"
    r"|NodePool nodeConfig\.(machineType|disk|resourceLabels)"
    r"|Group (mixedInstancesPolicy\.launchTemplate|vpcZoneIdentifiers)"
)
"""Changes for which the cloud, or kube-ha's agent, replaces machines one at a time."""
CLOUD_REJECTS = re.compile(
    r"Cluster vpcConfig\.subnetIds|BackupPolicy |BackupInstance properties"
    r"|(AgentPool |ManagedCluster agentPoolProfiles\.\d\.)"
    r"(availabilityZones|vmSize|osDiskSizeGB|scaleSetPriority|orchestratorVersion)"
)
"""Changes that a provider sends, but that the cloud's documentation rules out."""


@dataclass
class Outcome:
    stack: str
    setting: str
    effects: set = field(default_factory=set)
    surprises: list = field(default_factory=list)
    changed: list = field(default_factory=list)
    """The registration, old inputs and new inputs of each resource that is in both updates."""

    @property
    def is_change(self):
        return bool(self.effects)

    @property
    def effect(self):
        """The most disruptive effect."""
        return max(self.effects, key=list(Effect).index, default=Effect.IN_PLACE)


def outcomes(platform, stacks, folder):
    return classify(platform, [outcome for stack in stacks for outcome in outcomes_of(platform, stack, folder)], folder)


def classify(platform, results, folder):
    distinct = {
        key_of(item.type, old, new): (item.type, old, new) for result in results for item, old, new in result.changed
    }
    reasons = replacement_reasons(reference.PLATFORM_NAMES[platform][0], folder, list(distinct.values()))
    by_key = dict(zip(distinct, reasons, strict=True))
    for result in results:
        for item, old, new in result.changed:
            classify_change(result, item, old, new, by_key[key_of(item.type, old, new)])
    return results


def key_of(*values):
    return json.dumps(values, sort_keys=True)


def outcomes_of(platform, stack, folder):
    first_updates, changes_of = {}, examples(settings_of(stack), folder)
    for setting in reference.settings_of_platform(platform):
        for before, after in changes_of[setting]:
            load(config_with(stack, after))  # An invalid example must not count as a refused change.
            if key_of(before) not in first_updates:
                first_updates[key_of(before)] = update(stack, before)
            first = first_updates[key_of(before)]
            forth, second = attempt(Outcome(stack, setting), after, first, first)
            yield forth
            if second is not None:
                back, _ = attempt(Outcome(stack, setting), before, second, first)
                # Removing a setting may keep its running value, which is not a change.
                if back.is_change:
                    yield back


def attempt(outcome, changes, previous, first):
    """Return the outcome and the update, or None for the update if the program refuses it."""
    try:
        current = update(outcome.stack, changes, previous)
    except pulumi.RunError as error:
        outcome.effects.add(Effect.REFUSED)
        if not re.search(r"kube-ha:[\w.-]+: .*[.:] [A-Za-z`]", str(error)):
            outcome.surprises.append(f"the refusal names no setting or no way out: {error}")
        return outcome, None
    compare(outcome, previous, current, first)
    return outcome, current


def compare(outcome, previous, current, first):
    """Record the differences between two updates. Undoing a change may delete what the `first` update did not have."""
    disposable = {*DISPOSABLE, *(ROLE_PARTS if outcome.setting.startswith("identities.") else ())}
    remaining = {
        (item.type, item.name): item for item in previous.registrations if (item.type, item.name) in previous.inputs
    }
    for item in current.registrations:
        names = (item.name, *(alias.spec.name for alias in item.request.aliases))
        if name := next((name for name in names if (item.type, name) in remaining), None):
            del remaining[item.type, name]
            old, new = previous.inputs[item.type, name], current.inputs[item.type, item.name]
            ignored = {key: old[key] for key in item.ignore_changes if key in old}
            if old != (new := {**new, **ignored}):
                outcome.effects.add(Effect.IN_PLACE)
                if item.type.rpartition(":")[2] not in disposable:
                    outcome.changed.append((item, old, new))
        elif (item.type, item.name) in current.inputs:
            outcome.effects.add(Effect.IN_PLACE)
    for item in remaining.values():
        kind = item.type.rpartition(":")[2]
        outcome.effects.add(Effect.IN_PLACE)
        if item.protect:
            outcome.effects.add(Effect.REFUSED)
        elif kind in POOLS:
            outcome.effects.add(Effect.NEW_POOL)
        elif (
            kind not in (*disposable, "LaunchTemplate", "LifecycleHook")
            and not item.outlives
            and (item.type, item.name) in first.inputs
        ):
            outcome.surprises.append(f"deletes {kind}")


def classify_change(outcome, item, old, new, replaced_for):
    kind = item.type.rpartition(":")[2]
    paths = [f"{kind} {path}" for path in changed_paths(old, new)]
    if not replaced_for:
        outcome.surprises += [f"the cloud rejects {path}" for path in paths if CLOUD_REJECTS.match(path)]
        if (
            kind == "BackupPlan"
            and old["retentionPolicy"]["locked"]
            and old["retentionPolicy"] != new["retentionPolicy"]
        ):
            outcome.surprises.append("changes a locked backup plan")
        if any(map(ROLLS.match, paths)):
            outcome.effects.add(Effect.ROLL)
    elif kind in POOLS:
        outcome.effects.add(Effect.NEW_POOL)
        explicit = next((key for key in POOL_NAMES if key in item.request.object), None)
        creates_first = item.request.deleteBeforeReplaceDefined and not item.request.deleteBeforeReplace
        if explicit and (old[explicit] == new[explicit] or not creates_first):
            outcome.surprises.append(f"{item.name} is deleted before its replacement exists, for {replaced_for}")
    else:
        outcome.surprises.append(f"replaces {kind} for {replaced_for}")


def observed_effects(results):
    effects = defaultdict(set)
    for result in results:
        effects[result.setting].add(result.effect)
    return effects


def surprises(results):
    """Return the problems of the updates that are not refused."""
    found = {
        f"{result.setting}: {text}"
        for result in results
        for text in result.surprises
        if result.effect is not Effect.REFUSED or text.startswith("the refusal")
    }
    return sorted(found)


def summary(platform, results):
    pairs = {(result.stack, result.setting) for result in results}
    counts = Counter(str(result.effect) for result in results)
    return f"{platform}: {len(pairs)} settings x stacks, {len(results)} updates: {dict(counts)}"
