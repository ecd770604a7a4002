"""Tests of creating and deleting the CRDs of an overload drill."""

from itertools import count
from unittest.mock import Mock

import pytest

from kube_ha.drills.clients import crds, kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.crds import COLLECTION, create_crds, delete_crds
from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.drills.fake_api import FakeApi

OTHERS = f"{COLLECTION}/widgets.example.com"


@pytest.fixture
def client(api: FakeApi, monkeypatch: pytest.MonkeyPatch) -> Api:
    monkeypatch.setattr(crds, "RETRY_SECONDS", 0.01)
    api.objects[OTHERS] = {"metadata": {"name": "widgets.example.com"}}
    return Api(kubeconfig.load(api.kubeconfig))


def created_crds(api: FakeApi) -> set[str]:
    return {path for path in api.objects if path.startswith(COLLECTION)} - {OTHERS}


def test_crds_are_created_once_and_unrelated_crds_are_kept(api: FakeApi, client: Api) -> None:
    create_crds(client, 50)
    create_crds(client, 50)
    assert len(created_crds(api)) == 50
    delete_crds(client)
    assert created_crds(api) == set()
    assert OTHERS in api.objects


def test_forbidden_request_is_not_retried(api: FakeApi, client: Api) -> None:
    api.answers[COLLECTION] = [403]
    with pytest.raises(ApiError, match="403"):
        create_crds(client, 50)


def test_slow_deletion_is_awaited_and_stuck_deletion_fails(monkeypatch):
    monkeypatch.setattr(crds, "time", Mock(monotonic=count(step=400).__next__))

    def listing(names):
        pages = ({"items": [{"metadata": {"name": name}}]} for name in names)
        return Mock(call=lambda method, *_, **__: method == "GET" and next(pages, {"items": []}))

    delete_crds(listing("abcde"))
    with pytest.raises(ApiError, match="made no progress"):
        delete_crds(listing("aaaaa"))
