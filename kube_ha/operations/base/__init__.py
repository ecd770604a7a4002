"""Errors, clients and state queries that all operations use."""
