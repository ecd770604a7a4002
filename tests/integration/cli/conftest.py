from tests.support.cli.fixtures import no_account

__all__ = ["no_account"]
