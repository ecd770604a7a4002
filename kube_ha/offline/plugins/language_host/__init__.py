"""A replacement for `pulumi-language-python`, for a Pulumi CLI that was built from Go modules without the official
host.

It supports preview, up, refresh, destroy, about, policy packs and plugins in a local directory. It does not support
code generation or `pulumi new`.
"""
