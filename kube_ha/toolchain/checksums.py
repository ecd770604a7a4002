"""Pinned SHA-256 checksums of official downloads, by URL. A download with a different checksum is rejected.

The checksums come from independent sources: kOps (pkg/assets/assetdata) for Kubernetes; kOps and Kubespray
(checksums.yml) for the CNI plugins; image Dockerfiles for containerd, runc and CoreDNS; the Homebrew formula for
Pulumi; and downstream projects for etcd, Envoy and Go.

When you upgrade a tool, add the checksums of its release here. A test lists the missing checksums.
"""

from typing import Final

KUBERNETES: Final = "https://dl.k8s.io/release/v1.37.2/bin"
GITHUB: Final = "https://github.com"
ETCD: Final = f"{GITHUB}/etcd-io/etcd/releases/download/v3.7.3/etcd-v3.7.3"
OLDER_ETCD: Final = f"{GITHUB}/etcd-io/etcd/releases/download/v3.6.16/etcd-v3.6.16"
CONTAINERD: Final = f"{GITHUB}/containerd/containerd/releases/download/v2.4.2/containerd-static-2.4.2"
RUNC: Final = f"{GITHUB}/opencontainers/runc/releases/download/v1.5.2/runc"
PLUGINS: Final = f"{GITHUB}/containernetworking/plugins/releases/download/v1.9.1/cni-plugins"

OLDER: Final = "https://dl.k8s.io/release/v1.36.4/bin/linux"
COREDNS: Final = f"{GITHUB}/coredns/coredns/releases/download"
ENVOY: Final = f"{GITHUB}/envoyproxy/envoy/releases/download/v1.40.2/envoy-1.40.2"
GO: Final = "https://dl.google.com/go/go1.26.6"
PULUMI: Final = "https://get.pulumi.com/releases/sdk/pulumi-v3.259.0"

PINNED: Final = {
    f"{GO}.darwin-amd64.tar.gz": "08b65a63f244115121ced6c3b55ad38d801a7442acad5c949a17aad84ae6d684",
    f"{GO}.darwin-arm64.tar.gz": "2dc95ce4675829f2df0e86b28bcef3283635902062a5f0580ca659bf570f3204",
    f"{GO}.linux-amd64.tar.gz": "708effb774be8237570d0add163225abbdfaf4fca28b2611df167beba4feef89",
    f"{GO}.linux-arm64.tar.gz": "d0507e9e9d7fe012aae570108cbd76c15de879e17130ab8cb90d4d7445cb1f2e",
    f"{PULUMI}-darwin-x64.tar.gz": "eaca4c3b8277bfa3ab061fa3b270d1c66358a0b2e613da8c5587a04b7226c534",
    f"{PULUMI}-darwin-arm64.tar.gz": "57c27f179e527e2cf9f62b841a448af72a020e44b2fb4ee0d9bd85556c00c864",
    f"{PULUMI}-linux-x64.tar.gz": "94ba357acac23d01474084c4b00098dc0f7bc70ce13f34c777459254a5f718e5",
    f"{PULUMI}-linux-arm64.tar.gz": "edc8327463a72160bb36cf82cf5062da9c8a244290a706d9980988e7bf486853",
    f"{COREDNS}/v1.14.6/coredns_1.14.6_linux_amd64.tgz": (
        "4402578c8f7b95dac1d8258bfd13e7a9d30f70d7a53f396b02a6d6ca78d56152"
    ),
    f"{COREDNS}/v1.14.6/coredns_1.14.6_linux_arm64.tgz": (
        "a99987b82977a791e232fcb828133cb645130481cc36af6e06fbf938326d2c3e"
    ),
    f"{KUBERNETES}/darwin/amd64/kubectl": "88379aff5c8111de6be0a394adffba2819e44cde269f3ab23cef76de1a48eaa8",
    f"{KUBERNETES}/darwin/arm64/kubectl": "55701af0d51815ee335f240e48acf0959c3c23017ed3fa816e880c4a92bae581",
    f"{KUBERNETES}/linux/amd64/kubeadm": "e621beed70d51a71d283d67c6a5fd6db93e641dfe2213883128200d9e52a937b",
    f"{KUBERNETES}/linux/arm64/kubeadm": "9607a9010951383304662012e4ca1d6f6a86afa298bcdb82cad855c5b87a67c8",
    f"{KUBERNETES}/linux/amd64/kubectl": "c04487523e7aa7d1493f7808174c899db93d7a9cf57531420cd76b9bd415f8f4",
    f"{KUBERNETES}/linux/arm64/kubectl": "fcc16f63186659d9722014b7e02d5fdd2d4e669cb8c0ab66365d7d3b8ba03509",
    f"{KUBERNETES}/linux/amd64/kubelet": "a0e0c4baca9d7e1e0a674359f1615b562a1091dc414c6f7a6094ec23aa2cbe59",
    f"{KUBERNETES}/linux/arm64/kubelet": "de19336829ed3d3e0dea00bd22663f82e0f6709ded074879854a709e914cdaf6",
    f"{KUBERNETES}/linux/amd64/kube-apiserver": "b87e5a91107cf994bfa38c6c1b28eb39f01fc040734ec9942c22738bc8b8f34b",
    f"{KUBERNETES}/linux/arm64/kube-apiserver": "2047937c4733260d4c3998eb8316bd93686bd13ecfe6b77f8836c6aace6f4011",
    f"{KUBERNETES}/linux/amd64/kube-controller-manager": (
        "fb93284c0c8fe7f8ab87989ad6ee37eeb679a3595a36d8d0646d7cd52dc61b4e"
    ),
    f"{KUBERNETES}/linux/arm64/kube-controller-manager": (
        "fd592ab75d5c314788fd456483ac62264276df6e481d14f004f689fc6bbf7568"
    ),
    f"{KUBERNETES}/linux/amd64/kube-proxy": "9d983c489b84261cebfa914796560d019961f8cabba7e10c6481dbf2aa5dbfae",
    f"{KUBERNETES}/linux/arm64/kube-proxy": "a3c15a484f022faf81f6bce977123be5c7d395b3f5e3a3fd435c31d25e013566",
    f"{KUBERNETES}/linux/amd64/kube-scheduler": "6c8b5c11846f58fd88b59ce19dd1cf13d3dd85364936c548c841946d87656a9b",
    f"{KUBERNETES}/linux/arm64/kube-scheduler": "86ad9526222fac1ef6c436c1d88e70f8c1faaf964bacf1021bd502e024426708",
    f"{OLDER}/amd64/kubeadm": "10d054585907f2c8bb823c84f6a66b3bd2a474c3d795475f04e9a44f78650fe6",
    f"{OLDER}/arm64/kubeadm": "6a849c07d3e1c708f5c40f1ac8be03a56124204dfc7e1931e4113634019c0dad",
    f"{OLDER}/amd64/kubelet": "cf2562db46c48ab84cc3791540778ee7fb1a0a008529adbb434723dd02ed8b4b",
    f"{OLDER}/arm64/kubelet": "fd53ea3fcbd077844f50a3c67e9b52f62972a563674956bab0c0f4fb7ea37d50",
    f"{OLDER}/amd64/kube-apiserver": "90939ee07af61ac3701c665647f9ce27f2f988f5c7fff406aa5794fd3e6328a6",
    f"{OLDER}/arm64/kube-apiserver": "5dd6f9f59cf75c936f5789d788d6fc39ce9a39d3d8e503d7cad43468c1d1f092",
    f"{OLDER}/amd64/kube-controller-manager": "ddde92e0dd14e5a01c3b178b235a85c71d531f2f344eb519500c1032f0a0d234",
    f"{OLDER}/arm64/kube-controller-manager": "70f8cf4eca064585fd2add71f052c02a4ad9ad1378eb28c029d6e61574fe25dc",
    f"{OLDER}/amd64/kube-proxy": "74cb03e6251ae711a9363c27d1050f5106cc71ecc3334722cf9c29404638cf7a",
    f"{OLDER}/arm64/kube-proxy": "342415ae03944d0368ccba6e0c33302bd59e92d08e7faf4817d4af9fc7ac134b",
    f"{OLDER}/amd64/kube-scheduler": "6ffbffcc6d57990b86a7ac4a547ad3e75b2c28cc901964f99bd13ffb304d2373",
    f"{OLDER}/arm64/kube-scheduler": "97a1eafa7185944d5f39d48b0bc9ddbe6c2810efa6e880c4ff9c8d2878a9db35",
    f"{COREDNS}/v1.14.2/coredns_1.14.2_linux_amd64.tgz": (
        "2f08896df9d28ea0cd2294037e6d66e82f996b504e4901b791be8a3ae042029b"
    ),
    f"{COREDNS}/v1.14.2/coredns_1.14.2_linux_arm64.tgz": (
        "c723a8c5194919c600bbb0f5f4c95cd3c42472bd9aeb2cac7038ab02be910709"
    ),
    f"{ETCD}-linux-amd64.tar.gz": "5dfa9cc3b3ce3b4b491fbcc2057d3daa166bcc6676f743fcd20f8e5760cb9775",
    f"{ETCD}-linux-arm64.tar.gz": "ce4c08f5f43d99f0d1993552ce2906829c0366077a97e5e52529337f151a29fb",
    f"{OLDER_ETCD}-linux-amd64.tar.gz": "c8c0d96d8292ef085deabbf735e9561d3d396768e4d606df005aa25964f21911",
    f"{OLDER_ETCD}-linux-arm64.tar.gz": "ad756ff27ba21e3488cfb84d00f3f4ad8d9b60a93e20f5be5b230a4aab1dc053",
    f"{CONTAINERD}-linux-amd64.tar.gz": "da656542e754c699a0f438eab925e6ffdbd6346a4428e659f83dc058f04dcffe",
    f"{CONTAINERD}-linux-arm64.tar.gz": "37b84b9534533672528141b9d815f58621a2fe5deee2daa84317800255756689",
    f"{ENVOY}-linux-x86_64": "1d64506e25c1844f146162ddb2ece7010fa4e784faddb40a079021491f1f03cc",
    f"{ENVOY}-linux-aarch_64": "b9d6d1e06dd5838a3506de9f4deebad3de9a2ce6cadb87cd76222ca286213baf",
    f"{RUNC}.amd64": "599f6f94ff8c5057241eff0d54c3c74f95c34935b6457b33fe545defc61e9488",
    f"{RUNC}.arm64": "d10ecae898361832a059be2089bab92d158aec54661b18ed7346ed79628b46b0",
    f"{PLUGINS}-linux-amd64-v1.9.1.tgz": "b98f74a0f8522f0a83867178729c1aa70f2158f90c45a2ca8fa791db1c76b303",
    f"{PLUGINS}-linux-arm64-v1.9.1.tgz": "56171987d3947707c3563db2f4001bccaf50fd63468611b9f3cbecb1375ee7ec",
}
