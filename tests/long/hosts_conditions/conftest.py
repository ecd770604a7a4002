from tests.support.hosts.fixtures import site

__all__ = ["site"]
