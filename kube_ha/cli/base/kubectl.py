"""Former location of `kube_ha.operations.base.kubectl`."""

from kube_ha.operations.base.kubectl import Kubectl, install_kubectl, install_missing, kubectl_for, run

__all__ = ["Kubectl", "install_kubectl", "install_missing", "kubectl_for", "run"]
