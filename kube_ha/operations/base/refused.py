"""The errors for a command or an operation that cannot be carried out."""


class RefusedError(Exception):
    """An operation was not carried out. The message tells the user why and what to do next."""


class PostponedError(RefusedError):
    """An operation cannot run yet, although nothing has failed. A later attempt may succeed."""


class UnreachableError(PostponedError):
    """This workstation has no access to the API that an operation needs."""
