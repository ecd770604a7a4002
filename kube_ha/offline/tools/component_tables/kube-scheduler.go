package main

import (
	"k8s.io/kubernetes/cmd/kube-scheduler/app"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
)

func main() {
	write(object{
		"flags":     flags(app.NewSchedulerCommand()),
		"documents": documents(scheme.Scheme, "KubeSchedulerConfiguration"),
	})
}
