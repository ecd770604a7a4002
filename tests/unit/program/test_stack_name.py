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
    ("name", "cloud", "says"),
    [
        ("production-of-the-company", Cloud.AWS, "got 'production-of-the-company', 25 characters; accepted: up to 24,"),
        ("Prod-aks", Cloud.AZURE, "got 'Prod-aks'; accepted: lower-case letters, digits and single hyphens"),
        ("prod_gke", Cloud.GCP, "got 'prod_gke'; accepted"),
        ("prod--aks", Cloud.AZURE, "got 'prod--aks'; accepted"),
        ("prod-", Cloud.AWS, "got 'prod-'; accepted"),
        ("1st", Cloud.GCP, "got '1st'; accepted"),
        ("prod.aws", Cloud.AWS, "got 'prod.aws'; accepted"),
        ("internal-aws", Cloud.AWS, "got 'internal-aws'; on AWS no load balancer's name begins with internal-."),
    ],
)
def test_invalid_name_is_rejected_with_the_accepted_form(name: str, cloud: Any, says: str) -> None:
    with pytest.raises(SettingsError, match=f"^stack name: {re.escape(says)}"):
        check(name, cloud)


def test_internal_prefix_is_rejected_only_on_aws() -> None:
    check("internal-gke", Cloud.GCP)
