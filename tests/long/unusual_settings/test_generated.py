"""A valid but unusual value for any flag, kubelet field or admission plugin never breaks applications unnoticed.

`SEED` selects the sample, and `KUBE_HA_CASES` sets its size.
"""

import os
import random
from collections import Counter

import pytest

from kube_ha.settings.component_tables.tables import MINOR_VERSIONS, load
from tests.support.machines.clone import WORKERS
from tests.support.machines.configuring import edit, up_command
from tests.support.machines.stack import UP_SECONDS
from tests.support.machines.verifying import outcomes

pytestmark = pytest.mark.timeout(1500)

TABLE = load("Kubernetes", MINOR_VERSIONS["Kubernetes"][0])
SECTIONS = {
    "kube-apiserver": "apiServer",
    "kube-controller-manager": "controllerManager",
    "kube-scheduler": "scheduler",
}
NUMBERS = (0, 1, 60_000)
UNUSUAL = {
    "bool": (True, False),
    "duration": ("1ms", "1s", "1000h"),
    **dict.fromkeys(("int", "int32", "int64", "uint", "uint32", "int32Slice"), NUMBERS),
    **dict.fromkeys(("float32", "float64"), (0.01, 1, 60_000)),
    **dict.fromkeys(("string", "stringSlice", "stringArray"), ("unusual",)),
    "quantity": ("1", "1Ti"),
    "ip": ("127.0.0.1",),
    "portRange": ("1-1",),
    "Level": (6,),
}
"""Values for each type in the tables."""


def kubelet_fields(shape, choose):
    """Yield the path and the nested value of each field of a document."""
    for name, kind in shape.items():
        if isinstance(kind, dict) and "*" not in kind:
            yield from ((f"{name}.{path}", {name: value}) for path, value in kubelet_fields(kind, choose))
        elif (scalar := kind[0] if isinstance(kind, list) else kind) in tuple(UNUSUAL):
            value = choose(UNUSUAL[scalar])
            yield f"{name}={value}", {name: [value] if isinstance(kind, list) else value}


def cases(seed, count):
    """Return a sample with equal shares of the three components' flags, kubelet fields and admission plugins."""
    generator = random.Random(seed)  # noqa: S311
    groups = [
        [
            (f"{component}:{name}={value}", {section: {"extraArgs": {name: value}}})
            for name, kind in TABLE["flags"][component].items()
            if kind in UNUSUAL
            for value in [generator.choice(UNUSUAL[kind])]
        ]
        for component, section in SECTIONS.items()
    ]
    (shape,) = TABLE["documents"]["KubeletConfiguration"].values()
    groups.append([(f"kubelet:{path}", {"kubelet": value}) for path, value in kubelet_fields(shape, generator.choice)])
    groups.append(
        [
            (f"{verb}:{plugin}", {"apiServer": {"extraArgs": {f"{verb}-admission-plugins": plugin}}})
            for plugin in TABLE["admissionPlugins"]
            for verb in ("enable", "disable")
        ]
    )
    for group in groups:
        generator.shuffle(group)
    mixed = [case for row in zip(*groups, strict=False) for case in row]
    # Cases of one component follow each other, so that most updates restart only that component.
    ordered = sorted(mixed[:count], key=lambda case: next(iter(case[1])), reverse=True)
    return [pytest.param(settings, id=name) for name, settings in ordered]


@pytest.fixture(scope="module")
def stack(bring_up):
    with bring_up(WORKERS) as stack:
        yield stack


@pytest.fixture(scope="module")
def tally():
    yield (counts := Counter())
    print(f"generated cases by outcome: {dict(counts)}")


@pytest.mark.parametrize(
    "settings", cases(int(os.environ.get("SEED", "1")), int(os.environ.get("KUBE_HA_CASES", "60")))
)
def test_an_unusual_value_is_refused_or_rolled_back_or_harmless(stack, tally, settings):
    # The same update removes the setting of the previous case.
    edit(stack, **dict.fromkeys((*SECTIONS.values(), "kubelet")) | settings)
    process = stack.start(*up_command(stack))
    output, _ = process.communicate(timeout=UP_SECONDS)
    if process.returncode == 0:
        outcome = "applied"
    elif "rejected the new settings" in output:
        outcome = "rolled back"
    else:
        assert f"kube-ha:{next(iter(settings))}" in output, output
        outcome = "refused"
    tally[outcome] += 1
    print(outcome, *([output[-1200:]] if process.returncode else []))
    if outcome != "refused":
        assert not outcomes(stack)["failed"]
