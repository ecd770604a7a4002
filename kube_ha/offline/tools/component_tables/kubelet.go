package main

import (
	_ "k8s.io/kubernetes/cmd/kubelet/app" // registers the kubelet's feature gates
	"k8s.io/kubernetes/pkg/kubelet/apis/config/scheme"
)

func main() {
	known, _, err := scheme.NewSchemeAndCodecs()
	if err != nil {
		panic(err)
	}
	write(object{"documents": documents(known, "KubeletConfiguration")})
}
