description: Refuses a stack whose control plane would lose its availability, its data or its privacy
version: 0.5.0
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: ../.venv
