"""The key that outlives a stack does not take the name that the stack needs when it comes again."""

import pytest

from kube_ha.components.aws.key import Key, KeyArgs
from tests.support.program.recorder import build


@pytest.mark.parametrize("lasting", [True, False])
def test_the_keys_name_goes_with_the_stack(lasting: bool) -> None:
    args = KeyArgs(partition="aws", region="eu-west-1", account="123456789012", outlives_the_stack=lasting)
    found = {one.type.rpartition(":")[2]: one.outlives for one in build(lambda: Key("small-eks", args), "small-eks")}
    assert (found["Key"], found["Alias"]) == (lasting, False)
