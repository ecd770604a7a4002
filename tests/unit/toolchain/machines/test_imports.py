import ast
import gc

from kube_ha.toolchain.machines.imports import imported_names


def test_imports_are_found_although_a_garbage_collection_parses_other_code():
    """A finalizer or another thread may do this. It corrupts the outer parse before Python 3.11.8."""

    def parse_other_code(*_):
        ast.parse("1")

    thresholds = gc.get_threshold()
    gc.set_threshold(100, *thresholds[1:])
    gc.callbacks.append(parse_other_code)
    try:
        assert list(imported_names("import kube_ha.node\n" + "x = [1]\n" * 100)) == ["kube_ha.node"]
    finally:
        gc.callbacks.remove(parse_other_code)
        gc.set_threshold(*thresholds)
    assert gc.isenabled()
