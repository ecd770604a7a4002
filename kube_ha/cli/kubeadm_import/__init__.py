"""`kube-ha import`: convert a kubeadm configuration to stack settings."""
