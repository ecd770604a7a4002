"""The fields of kubeadm's documents that have no setting: their default values, and what to do instead."""

from typing import Final

from kube_ha.control_plane.configuration.managed import CERTIFICATES

DEFAULTS: Final = {
    "apiServer.timeoutForControlPlane": ("4m0s", "4m"),
    "caCertificateValidityPeriod": ("87600h0m0s", "87600h"),
    "certificateValidityPeriod": ("8760h0m0s", "8760h"),
    "certificatesDir": ("/etc/kubernetes/pki",),
    "clusterName": ("kubernetes",),
    "dns.disabled": ("false",),
    "dns.type": ("CoreDNS",),
    "encryptionAlgorithm": ("ECDSA-P256",),
    "etcd.local.dataDir": ("/var/lib/etcd",),
    "imageRepository": ("registry.k8s.io", "k8s.gcr.io"),
    "localAPIEndpoint.bindPort": ("6443",),
    "networking.dnsDomain": ("cluster.local",),
    "nodeRegistration.criSocket": tuple(
        f"{scheme}{folder}/run/containerd/containerd.sock" for scheme in ("", "unix://") for folder in ("", "/var")
    ),
    "nodeRegistration.imagePullPolicy": ("IfNotPresent",),
    "proxy.disabled": ("false",),
}

SECTIONS: Final = (
    "apiServer", "controllerManager", "scheduler", "etcd", "etcd.local", "networking", "dns", "proxy",
    "nodeRegistration", "localAPIEndpoint",
)  # fmt: skip
"""Maps whose fields are reported one by one."""

KUBE_PROXY: Final = "kube-ha runs kube-proxy in nftables mode, and has no settings for it. Leave it out"

REASONS: Final = {
    "bootstrapTokens certificateKey discovery caCertPath controlPlane": "kube-ha joins the nodes with its own tokens"
    " and keys, so leave it out",
    "localAPIEndpoint.advertiseAddress localAPIEndpoint.bindPort nodeRegistration.name": "kube-ha chooses the name,"
    " address and port of each machine, so leave it out",
    "nodeRegistration.criSocket": "kube-ha's machines run containerd, so leave it out",
    "nodeRegistration.ignorePreflightErrors nodeRegistration.imagePull* timeouts dryRun *.timeoutForControlPlane": "it"
    " only controls a run of kubeadm, which kube-ha's agents do. Leave it out",
    "nodeRegistration.taints": "for workers, use `workers[N].taints`. For control plane nodes, use"
    " `scheduleOnControlPlane`",
    "skipPhases dns.disabled dns.type proxy.disabled": "kube-ha runs all phases, and installs CoreDNS and kube-proxy."
    " For a network plugin of your own, set `networkPlugin` to none",
    "patches": "kube-ha applies no patches of yours. Use `extraArgs` and `kubelet` for what they change",
    "controlPlaneEndpoint": "kube-ha creates the endpoint. To keep a DNS name, add it to `apiServer.certSANs`. To keep"
    " your own load balancer, set `loadBalancer.endpoint`",
    "clusterName": "the cluster gets its name from the stack. Use this name for the stack",
    "imageRepository *.imageRepository": "kube-ha uses the official images. To pull from a mirror, use `registries`",
    "*.imageTag useHyperKubeImage": "kube-ha pins the images. Use `kubernetesVersion` and `etcd.version`",
    "certificatesDir encryptionAlgorithm *ertificateValidityPeriod etcd.local.*CertSANs": CERTIFICATES,
    "etcd.local.dataDir": "etcd has its own volume. Use `etcd.diskGb` for its size",
    "etcd.external": "kube-ha runs etcd itself. For etcd on separate machines, set `scenario` to critical",
    "featureGates": "these are kubeadm's own gates, not those of Kubernetes. Leave them out of `featureGates`",
    "*.extraVolumes": "kube-ha mounts no paths of the host. Files that flags name are imported. Add other files to"
    " `files`",
    "*.extraEnvs": "kube-ha passes no variables of yours. Use `proxy` for a proxy, and `trustedCertificates` for CAs",
    "*": "kubeadm v1beta2 to v1beta4 has no such field. Check its spelling and indentation, or convert an older file"
    " with `kubeadm config migrate`",
}
"""Maps fields to the reason why they are not carried over. A key lists names or glob patterns. The first match wins."""
