"""Google Cloud-specific parts of the commands. Each cloud's package uses the same module names."""
