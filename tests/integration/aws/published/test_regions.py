"""The regions that a stack may name are those where AWS has everything that stacks make."""

import ast
import json
from pathlib import Path
from typing import Any

import botocore

from kube_ha.components.aws.regions import REGIONS
from tests.support.aws.published.counterparts import COUNTERPARTS
from tests.support.aws.published.schemas import published_in, shipped


def own_partition() -> set[str]:
    """Regions that have AWS's common names for services and principals."""
    partitions = json.loads((Path(botocore.__file__).parent / "data" / "partitions.json").read_text())["partitions"]
    return next(set(one["regions"]) for one in partitions if one["id"] == "aws")


def zones() -> Any:
    """Region → zones, in cfn-lint's table; importing it takes seconds."""
    tree = ast.parse((shipped().parents[1] / "helpers.py").read_text())
    tables = {ast.unparse(one.targets[0]): one.value for one in tree.body if isinstance(one, ast.Assign)}
    return ast.literal_eval(tables["AVAILABILITY_ZONES"])


def test_every_region_where_aws_has_all_that_stacks_make_is_accepted() -> None:
    needed = {counterpart.type for counterpart in COUNTERPARTS.values()}
    published = {file.stem for file in (shipped() / "providers").glob("*.json")} & own_partition()
    assert set(REGIONS) == {region for region in published if needed <= set(published_in(region))}


def test_every_zone_is_one_that_aws_has() -> None:
    known = zones()
    for region, named in REGIONS.items():
        assert set(named) <= set(known[region]), region
        assert len(named) >= 3 or region == "us-west-1", f"{region}: an account sees two there"
