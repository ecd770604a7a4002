"""Checks of the applications and workloads on a cluster."""
