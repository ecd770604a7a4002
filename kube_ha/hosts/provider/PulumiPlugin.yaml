runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: ../../../.venv
description: Installs kube-ha on existing servers through SSH
