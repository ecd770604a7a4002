runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: ../../../.venv
description: A cloud whose region is this machine
