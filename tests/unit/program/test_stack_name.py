"""Tests that a stack name is rejected if a cloud would reject it as a resource name prefix."""

import re
from typing import Any

import pytest

from kube_ha.components.registry import Cloud
from kube_ha.settings.stack import SettingsError
from kube_ha.settings.stack_name import check
from tests.support.program.stacks import NAMES, settings_of


@pytest.mark.parametrize("stack", NAMES)
def test_repository_stack_names_are_valid(stack: str) -> None:
    check(stack, settings_of(stack).cloud)


@pytest.mark.parametrize(
    ("name", "cloud", "message"),
    [
        ("production-of-the-company", Cloud.AWS, "got 'production-of-the-company', 25 characters; use up to 24,"),
        ("Prod-aks", Cloud.AZURE, "got 'Prod-aks'; use lower-case letters, digits and single hyphens"),
        ("prod_gke", Cloud.GCP, "got 'prod_gke'; use lower-case"),
        ("prod--aks", Cloud.AZURE, "got 'prod--aks'; use lower-case"),
        ("prod-", Cloud.AWS, "got 'prod-'; use lower-case"),
        ("1st", Cloud.GCP, "got '1st'; use lower-case"),
        ("prod.aws", Cloud.AWS, "got 'prod.aws'; use lower-case"),
        ("internal-aws", Cloud.AWS, "got 'internal-aws'; AWS load balancer names cannot start with internal-,"),
    ],
)
def test_invalid_name_is_rejected_with_the_accepted_form(name: str, cloud: Any, message: str) -> None:
    with pytest.raises(SettingsError, match=f"^stack name: {re.escape(message)}"):
        check(name, cloud)


def test_internal_prefix_is_rejected_only_on_aws() -> None:
    check("internal-gke", Cloud.GCP)
