package main

import "k8s.io/kubernetes/cmd/kube-controller-manager/app"

func main() {
	write(object{"flags": flags(app.NewControllerManagerCommand())})
}
