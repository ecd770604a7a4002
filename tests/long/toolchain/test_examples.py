"""Tests of the examples in languages other than Python. Their tools take minutes to build."""

import pytest

from tests.support.program.examples import UserProgram, by_type


@pytest.mark.parametrize("language", ["yaml", "typescript", "go"])
def test_a_typed_component_takes_its_arguments_in_another_language(language, tmp_path):
    program = UserProgram(tmp_path, language)
    resources = by_type(program.preview(*program.policies))
    plane = resources["kube-ha:aws:ControlPlane"]
    assert plane["parent"].endswith("kube-ha:index:AwsSelfManagedControlPlane::shop")
    assert (plane["inputs"]["scenario"], plane["inputs"]["etcd"]["electionMs"]) == ("production", 500)
    assert any(type_.endswith(":WorkerGroup") for type_ in resources)
