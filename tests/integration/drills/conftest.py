from tests.support.drills.fixtures import api, drill

__all__ = ["api", "drill"]
