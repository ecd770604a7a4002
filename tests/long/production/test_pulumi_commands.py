"""Up, refresh, preview and destroy behave on a running stack as they do on any Pulumi stack."""

import json

import pytest

from kube_ha.operations.base import stack_state
from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(900)


def test_a_second_up_changes_nothing(stack: Stack) -> None:
    again = stack.up()
    assert "plan: no changes" in again.output
    # The suggested commands at the end mention a replaced machine.
    report = again.output.partition("Try next:")[0]
    assert not any(word in report for word in (" created", " updated", " replaced", " deleted"))


def test_refresh_and_preview_show_no_changes(stack: Stack) -> None:
    refreshed = stack.pulumi("refresh", "--yes", "--skip-preview", "--expect-no-changes").output
    assert "unchanged" in refreshed
    assert "unchanged" in stack.pulumi("preview", "--diff", "--expect-no-changes").output


def test_destroy_deletes_nothing_and_names_a_protected_resource(stack: Stack) -> None:
    before = {name: view.incarnation for name, view in stack.machines().items()}
    exported = json.loads(stack.pulumi("stack", "export").output)["deployment"]["resources"]
    protected = [stack_state.describe_resource(resource) for resource in exported if resource.get("protect")]
    output = stack.pulumi("destroy", "--yes", "--skip-preview", fails=True).output
    assert "protected" in output
    assert any(name.split()[1] in output for name in protected), (protected, output)
    assert {name: view.incarnation for name, view in stack.machines().items()} == before
    # Resources that a machine needs only at its next boot must also still exist.
    stack.pulumi("preview", "--expect-no-changes")


@pytest.mark.parametrize(("option", "fails"), [("--continue-on-error", True), ("--exclude-protected", False)])
def test_destroy_that_goes_past_protected_resources_deletes_nothing(stack: Stack, option: str, fails: bool) -> None:
    stack.pulumi("destroy", "--yes", "--skip-preview", option, fails=fails)
    stack.pulumi("preview", "--expect-no-changes")
