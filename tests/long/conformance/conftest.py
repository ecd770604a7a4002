from tests.support.conformance.suite import suite

__all__ = ["suite"]
