"""The Pulumi provider `hosts`, which installs kube-ha on existing servers."""
