"""The official AWS provider, run by OpenTofu against the AWS emulator."""
