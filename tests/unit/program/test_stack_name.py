"""A stack's name that a cloud would refuse as the beginning of a resource's is refused first; no other is."""

import re
from typing import Any

import pytest

from kube_ha.components.registry import Cloud
from kube_ha.settings.stack import SettingsError
from kube_ha.settings.stack_name import check
from tests.support.program.stacks import NAMES, settings_of


@pytest.mark.parametrize("stack", NAMES)
def test_the_stacks_of_the_repository_may_be_called_as_they_are(stack: str) -> None:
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
def test_a_name_that_a_cloud_would_refuse_is_refused_with_what_is_accepted(name: str, cloud: Any, says: str) -> None:
    with pytest.raises(SettingsError, match=f"^stack name: {re.escape(says)}"):
        check(name, cloud)


def test_only_aws_has_a_use_for_names_that_begin_with_internal() -> None:
    check("internal-gke", Cloud.GCP)
