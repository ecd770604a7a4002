"""The checks before each step of a CA or key rotation, and the work after the step."""
