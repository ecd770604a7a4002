name: company
description: A program of one's own with a control plane in it
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: .venv
