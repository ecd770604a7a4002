"""What everybody may read of a stack whose pods have roles: public keys, at an address that its machines know too."""

import json
from functools import cache
from typing import Any

import pytest

from kube_ha.node.kubernetes import pod_identity
from kube_ha.settings.authorities import AuthoritySettings
from tests.support.aws.stacks import built, machine_documents, register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of

STACK = "small-aws"


@cache
def registered(keys: tuple[int, ...]) -> list[Registration]:
    generations = AuthoritySettings(signing=keys[0], trusted=keys).model_dump()
    return register(STACK, settings_of(STACK, addOns={"podIdentity": True}, keys=generations))


def of(found: list[Registration], kind: str) -> dict[str, dict[str, Any]]:
    """Inputs of resources of the issuer."""
    return {one.name: one.inputs for one in found if one.type.endswith(f":{kind}") and "-issuer" in one.name}


def test_two_documents_are_public_and_nothing_else() -> None:
    found = registered((1,))
    (bucket,) = of(found, "Bucket").values()
    objects = {one["key"]: json.loads(one["content"]) for one in of(found, "BucketObjectv2").values()}
    (policy,) = of(found, "BucketPolicy").values()
    allowed = [one for one in json.loads(policy["policy"])["Statement"] if one["Effect"] == "Allow"]
    (provider,) = of(found, "OpenIdConnectProvider").values()
    assert provider["url"] == f"https://{bucket['bucket']}.s3.eu-west-1.amazonaws.com"
    assert objects[".well-known/openid-configuration"]["issuer"] == provider["url"]
    assert objects["openid/v1/jwks"]["keys"]
    assert [(one["Action"], len(one["Resource"])) for one in allowed] == [(["s3:GetObject"], len(objects))]
    assert all(one.rpartition("/")[0] or "*" not in one for one in allowed[0]["Resource"])


def test_machines_and_stacks_mean_the_same_issuer() -> None:
    found = registered((1,))
    (provider,) = of(found, "OpenIdConnectProvider").values()
    for document in machine_documents(found).values():
        assert document["kubernetes"]["pod_identity"]
        assert pod_identity.issuer(document["uid"], "eu-west-1") == provider["url"]
    (plane,) = (one for one in found if one.type.endswith(":ControlPlane"))
    assert plane.outputs["issuer"]["url"] == provider["url"]
    assert plane.outputs["issuer"]["providerArn"]


@pytest.mark.parametrize("keys", [(1,), (1, 2), (2,)], ids=str)
def test_the_keys_of_every_generation_that_is_trusted_are_published(keys: tuple[int, ...]) -> None:
    found = registered(keys)
    published = of(found, "BucketObjectv2")[f"{STACK}-issuer-openid/v1/jwks"]["content"]
    assert len(json.loads(published)["keys"]) == len(keys)


def test_without_the_word_nothing_is_public() -> None:
    assert not of(built(STACK), "Bucket")
