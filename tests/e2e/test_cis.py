"""The machines pass the CIS Kubernetes Benchmark, apart from the documented exceptions."""


def test_the_benchmark_passes_right_after_up(stack):
    assert "master-1, master-2, master-3: " in stack.make("cis").output
