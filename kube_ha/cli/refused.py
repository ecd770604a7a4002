"""The error of a command that refuses a request."""


class RefusedError(Exception):
    """It was not done; the message says why."""
