"""Released forms of the operations that `kube_ha.operations` has replaced. kube-ha does not call them."""
