"""The public mocks behave like the engine. `wheels.check_programs` also runs this file with other SDK versions."""

import sys

import pulumi
import pytest

from kube_ha.components.aws import EksControlPlane
from kube_ha.testing import Mocks, run

THING = "shop:index:Thing"


def thing(name, **options):
    return pulumi.CustomResource(THING, name, {"trail": ""}, pulumi.ResourceOptions(**options))


def group(kind, name, **options):
    return pulumi.ComponentResource(f"shop:index:{kind}", name, None, pulumi.ResourceOptions(**options))


def test_equal_names_under_parents_of_one_type_are_refused():
    with pytest.raises(pulumi.RunError, match=r"Duplicate resource URN .*project::shop:index:A\$shop:index:Thing::x"):
        run(lambda: [thing("x", parent=group("A", name)) for name in "ab"])


def test_any_ancestor_of_another_type_separates_equal_names():
    result = run(lambda: [thing("x", parent=group("C", "c", parent=group(kind, "top"))) for kind in "AB"])
    assert len(result.of_type(THING)) == 2


def mark(letter):
    return lambda args: pulumi.ResourceTransformResult({"trail": args.props.get("trail", "") + letter}, args.opts)


def test_transforms_run_from_the_resource_up_to_the_stack_and_only_in_their_own_run(monkeypatch):
    def program():
        pulumi.runtime.register_resource_transform(mark("s"))
        thing("x", parent=group("A", "a", transforms=[mark("p")]), transforms=[mark("r")])

    monkeypatch.setenv("https_proxy", "http://proxy.invalid")
    assert [run(program).of_type(THING)[0].inputs for _ in range(2)] == [{"trail": "rps"}] * 2


def test_error_in_a_transform_reaches_the_test():
    with pytest.raises(pulumi.RunError, match=r"a transform failed.*'missing'"):
        run(lambda: thing("x", transforms=[lambda args: args.props["missing"]]))


def test_policies_judge_the_properties_and_options_after_the_transforms():
    def weaken(args):
        args.opts.protect = False
        one_zone = {"subnetIds": args.props["subnetIds"][:1]} if args.type_.endswith("/nodeGroup:NodeGroup") else {}
        return pulumi.ResourceTransformResult({**args.props, **one_zone}, args.opts)

    opts = pulumi.ResourceOptions(transforms=[weaken])
    result = run(lambda: EksControlPlane("shop", scenario="production", region="eu-west-1", opts=opts))
    rules = {violation.rule for violation in result.policy_violations() if violation.is_mandatory}
    assert rules == {"clusters-span-zones", "what-cannot-be-remade-refuses-deletion"}
    with pytest.raises(AssertionError, match="clusters-span-zones: shop: for its nodes, the cluster has 1 zone"):
        result.check_policies()
    result.check_policies({"clusters-span-zones": {"zones": 1}, "what-cannot-be-remade-refuses-deletion": "advisory"})
    with pytest.raises(ValueError, match="no rule zones"):
        result.check_policies({"zones": "disabled"})


def test_program_imports_and_reads_its_own_files_in_every_run(tmp_path):
    (tmp_path / "__main__.py").write_text("if __name__ == '__main__':\n    from parts import sibling\n")
    (tmp_path / "parts").mkdir()
    (tmp_path / "parts/sibling.py").write_text(
        "import pathlib, pulumi\npulumi.export('x', pathlib.Path('x').read_text())"
    )
    for text in "ab":
        (tmp_path / "x").write_text(text)
        assert run(tmp_path / "__main__.py").outputs == {"x": text}
    assert str(tmp_path) not in sys.path


def test_stack_reference_gets_the_added_outputs():
    mocks = Mocks()
    mocks.add_stack("acme/network/prod", ids=["a"])
    result = run(
        lambda: pulumi.export("ids", pulumi.StackReference("acme/network/prod").get_output("ids")), mocks=mocks
    )
    assert result.outputs == {"ids": ["a"]}
