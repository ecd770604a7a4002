"""Protect the control plane from its own clients and pods, and name the one that overloads it."""
