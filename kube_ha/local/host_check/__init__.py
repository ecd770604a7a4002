"""Checks that this host can run a local stack, before anything is downloaded or built.

Only the standard library is used, because `make up` runs the check before the Python environment exists.
"""
