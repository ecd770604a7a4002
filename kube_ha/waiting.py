"""Polling helpers. They are defined in `kube_ha/node/`, because machines receive only that folder."""

from kube_ha.node.waiting import retry_call, wait_until, wait_until_empty

__all__ = ["retry_call", "wait_until", "wait_until_empty"]
