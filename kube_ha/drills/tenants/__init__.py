"""Drills in which a tenant overloads the control plane."""
