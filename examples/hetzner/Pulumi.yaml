name: company
description: A control plane as a component of your own program
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: .venv
