"""One load declaration, for our generator and for kube-burner; what was achieved is told."""

import json
from itertools import islice
from pathlib import Path

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.drills import generator, load
from kube_ha.drills.errors import DrillError
from tests.support.drills.load import COLLECTION, DECLARATION, DOCUMENT

LOADS = Path(load.__file__).parent / "loads"


def test_all_iterations_are_made_and_then_churned() -> None:
    first = list(islice(load.requests(DECLARATION), 10))
    assert [one.method for one in first] == ["POST"] * 6 + ["DELETE", "POST"] * 2
    assert len({one.body["metadata"]["name"] for one in first[:6] if one.body}) == 6
    assert first[6].path == f"{COLLECTION}/c-0-0"
    assert first[7].body == first[0].body


def test_an_object_never_exists_twice_and_never_is_deleted_before_it_was_made() -> None:
    there: set[str] = set()
    for one in islice(load.requests(DECLARATION), 200):
        name = one.body["metadata"]["name"] if one.body else one.path.rsplit("/", 1)[1]
        assert (name in there) == (one.method == "DELETE")
        there ^= {name}


def test_the_same_load_is_given_to_kube_burner() -> None:
    files = load.kube_burner(DECLARATION, 60)
    (job,) = yaml.safe_load(files["configmaps.yml"])["jobs"]
    assert (job["jobIterations"], job["qps"], job["burst"]) == (3, 50, 10)
    assert job["churnConfig"]["duration"] == "60s"
    (kind,) = job["objects"]
    assert kind["replicas"] == 2
    template = yaml.safe_load(files[kind["objectTemplate"]])
    assert template["metadata"]["name"] == "c-{{.Iteration}}-{{.Replica}}"


@pytest.mark.parametrize("path", sorted(LOADS.glob("*.yaml")), ids=lambda path: path.stem)
def test_every_declaration_of_the_repository_is_valid(path: Path) -> None:
    assert load.load(path).name == path.stem


def test_a_wrong_declaration_names_its_file_and_key(tmp_path: Path) -> None:
    path = tmp_path / "load.yaml"
    path.write_text(yaml.safe_dump(DOCUMENT | {"qps": 0}))
    with pytest.raises(DrillError, match=r"(?s)load.yaml.*qps"):
        load.load(path)


@given(st.floats(0, 1000), st.integers(0, 10_000), st.integers(1, 500), st.integers(1, 100))
def test_never_more_than_a_burst_at_once_and_every_request_is_accounted_for(
    elapsed: float, sent: int, qps: int, burst: int
) -> None:
    now, late = generator.requests_due(elapsed, sent, qps, burst)
    assert now <= burst
    assert late >= 0
    if int(elapsed * qps) >= sent:
        assert now + late == int(elapsed * qps) - sent


def test_the_achieved_share_counts_what_was_given_up_and_only_what_was_before() -> None:
    lines = [json.dumps(line) for line in ([1.0, 1, 1], [2.0, 1, 0], [3.0, 2, 0], [9.0, 100, 0])]
    assert generator.acknowledged_share(lines, 5.0) == 0.25
    assert generator.acknowledged_share(lines, 0.5) is None


def test_a_multiple_of_a_load_is_as_many_times_as_fast_and_the_same_otherwise() -> None:
    quick = load.scale(DECLARATION, 4)
    assert (quick.qps, quick.burst, quick.iterations) == (200, 40, 3)
    with pytest.raises(DrillError, match="--times 0"):
        load.scale(DECLARATION, 0)


def test_what_else_begins_with_a_dollar_stays_as_it_is() -> None:
    script = "echo $HOME ${PATH} $$ $5 100$"
    kind = load.ObjectTemplate(collection=COLLECTION, template={"name": "${iteration}-${replica}", "script": script})
    assert kind.fill(1, 2) == {"name": "1-2", "script": script}
