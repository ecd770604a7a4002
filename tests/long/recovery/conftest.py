from tests.support.machines.production import running, stack

__all__ = ["running", "stack"]
