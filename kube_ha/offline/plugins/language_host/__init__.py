"""A replacement for Pulumi's Python language host, `pulumi-language-python`.

A Pulumi CLI that was built from Go modules has no language host and uses this one. It supports preview, up, refresh,
destroy, about, policy packs and plugins in a local directory. It does not support code generation or `pulumi new`.
"""
