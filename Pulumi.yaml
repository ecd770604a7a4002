name: kube-ha
description: A Kubernetes control plane that does not go down, and proves it
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: .venv
stackConfigDir: stacks
plugins:
  providers:
    - name: local
      path: kube_ha/local/provider
    - name: hosts
      path: kube_ha/hosts/provider
