from tests.support.toolchain.fixtures import site

__all__ = ["site"]
