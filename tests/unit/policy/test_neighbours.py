"""The policy pack in other people's programs, with CI=true."""

import pytest
from pulumi.runtime.proto import analyzer_pb2
from pulumi_policy.proxy import UNKNOWN_STRING_VALUE

from tests.support.policy.analyzer import diagnostics, request, servicer
from tests.support.policy.neighbours import SOUND, UNSOUND
from tests.support.policy.programs import as_stack, resolved

previews = pytest.mark.parametrize("preview", [True, False], ids=["preview", "up"])


def analyze(program, *, preview=True, pack=None):
    pack, whole, found = pack or servicer(strict=True), analyzer_pb2.AnalyzeStackRequest(), []
    for declared, resource in zip(program.values(), as_stack(program).resources, strict=True):
        inputs = resolved(declared.properties, lambda ref: UNKNOWN_STRING_VALUE if preview else f"{ref.name}-id")
        single = request(resource.type, inputs, resource.parent)
        single.name, single.urn, single.options.protect = resource.name, resource.urn, resource.protect
        found += diagnostics(pack.Analyze(single, None))
        entry = whole.resources.add(type=single.type, name=single.name, urn=single.urn, parent=resource.parent)
        entry.properties.update({**inputs, "id": UNKNOWN_STRING_VALUE if preview else f"{declared.key}-id"})
        for name, urns in resource.dependencies.items():
            entry.propertyDependencies[name].urns.extend(urns)
    return {name for level, name in found + diagnostics(pack.AnalyzeStack(whole, None)) if level == "mandatory"}


@previews
@pytest.mark.parametrize("case", SOUND)
def test_sound_program_passes(case, preview):
    assert analyze(SOUND[case], preview=preview) == set()


@previews
@pytest.mark.parametrize("case", UNSOUND)
def test_unsound_program_is_refused(case, preview):
    program, *rules = UNSOUND[case]
    assert analyze(program, preview=preview) == set(rules)


@pytest.mark.parametrize(
    "kind", ["azure:containerservice/kubernetesCluster:KubernetesCluster", "aws-native:eks:Cluster"]
)
def test_unchecked_cluster_type_gets_a_warning(kind):
    response = servicer().Analyze(request(kind, {}), None)
    assert diagnostics(response) == [("advisory", "advice")]
    assert f"does not check clusters of the type {kind}" in response.diagnostics[0].message


def configured(level, **settings):
    pack, configuration = servicer(), analyzer_pb2.ConfigureAnalyzerRequest()
    configuration.policyConfig["keys-rotate"].enforcementLevel = level
    configuration.policyConfig["keys-rotate"].properties.update(settings)
    pack.Configure(configuration, None)
    return pack


def test_rule_can_be_extended_to_all_resources():
    pack = configured(analyzer_pb2.MANDATORY, allResources=True)
    assert analyze(SOUND["application key"], pack=pack) == {"keys-rotate"}


def test_lowered_level_also_applies_to_a_resource_that_a_cluster_uses():
    assert analyze(UNSOUND["EKS whose key never rotates"][0], pack=configured(analyzer_pb2.ADVISORY)) == set()
