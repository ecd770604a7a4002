description: A Kubernetes control plane that stays available
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: ../.venv
