"""Tests of the statistics that the benchmark computes."""

from argparse import ArgumentTypeError
from collections import Counter
from pathlib import Path

import pytest

from kube_ha.local.cloud.view import MachineView
from kube_ha.operations.base.refused import RefusedError
from tests.bench import replacement, spread, usage
from tests.bench.__main__ import positive_int


def view(machine: str, incarnation: int, *, ready: bool) -> MachineView:
    return MachineView(
        network="n",
        group="g",
        machine=machine,
        role="master",
        zone="zone-a",
        address="10.0.0.1",
        incarnation=incarnation,
        instance="i",
        init_pid=1,
        up_since=0,
        started=True,
        ready=ready,
        phase="phase",
        message="waits for etcd",
        template="",
        desired_template="",
        cuts=(),
    )


def test_a_row_has_min_median_and_max_in_one_unit() -> None:
    assert spread.row("time", [3, 1, 2, 100], "s") == ("time", "1.0 s", "2.5 s", "100.0 s", "4")


def test_memory_is_pss_summed_by_process_name(tmp_path: Path) -> None:
    for pid, (name, size) in enumerate([("etcd", 100), ("etcd", 50), ("kubelet", 70)], start=1):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / str(pid) / "comm").write_text(f"{name}\n")
        (tmp_path / str(pid) / "smaps_rollup").write_text(f"Rss:   9999 kB\nPss:    {size} kB\nPss_Anon:  1 kB\n")
    exited_pid = 99
    assert usage.by_name(usage.memory, [1, 2, 3, exited_pid], tmp_path) == {"etcd": 150, "kubelet": 70}
    (tmp_path / "1/smaps_rollup").write_text("")
    assert usage.memory(tmp_path / "1") == 0


def test_cpu_time_includes_child_processes(tmp_path: Path) -> None:
    for pid, name in enumerate(["etcd", "etcd", "a (b) c"], start=1):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / str(pid) / "comm").write_text(f"{name}\n")
        (tmp_path / str(pid) / "stat").write_text(f"{pid} ({name}) S {' '.join(map(str, range(1, 50)))}\n")
    ticks = 11 + 12 + 13 + 14
    exited_pid = 99
    assert usage.by_name(usage.cpu_ticks, [1, 2, 3, exited_pid], tmp_path) == {"etcd": 2 * ticks, "a (b) c": ticks}


def test_largest_consumers_are_listed_and_the_rest_are_summed() -> None:
    samples = [Counter(a=4096, b=2048, c=1024), Counter(a=1024, b=2048)]
    assert list(spread.rows_by_name("memory", samples, 1, "MiB", 1024)) == [
        ("memory, a", "1.0 MiB", "2.5 MiB", "4.0 MiB", "2"),
        ("memory, all others", "2.0 MiB", "2.5 MiB", "3.0 MiB", "2"),
        ("memory, total", "3.0 MiB", "5.0 MiB", "7.0 MiB", "2"),
    ]


def test_node_counts_as_replaced_only_when_its_successor_is_ready() -> None:
    old = view("master-1", 1, ready=True)
    assert not replacement.is_replaced([old], old)
    assert not replacement.is_replaced([view("master-1", 2, ready=False)], old)
    assert not replacement.is_replaced([view("master-2", 2, ready=True)], old)
    assert replacement.is_replaced([view("master-1", 2, ready=True)], old)


def test_all_ready_is_false_without_machines_or_with_an_unready_machine() -> None:
    assert not replacement.all_ready([])
    assert not replacement.all_ready([view("master-1", 1, ready=True), view("master-2", 1, ready=False)])


def test_timeout_error_names_the_unready_machine_and_its_status(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(replacement, "TIMEOUT_SECONDS", 0.0)
    with pytest.raises(RefusedError, match="master-1: phase: waits for etcd"):
        replacement.wait_for_machines(lambda: [view("master-1", 1, ready=False)], replacement.all_ready)


@pytest.mark.parametrize("text", ["0", "-1", "three"])
def test_run_count_must_be_a_positive_integer(text: str) -> None:
    with pytest.raises(ArgumentTypeError, match=f"expected a positive integer, got '{text}'"):
        positive_int(text)
