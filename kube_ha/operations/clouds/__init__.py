"""The cloud-specific parts of the operations."""
