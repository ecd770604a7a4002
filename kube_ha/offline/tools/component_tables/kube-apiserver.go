package main

import (
	"maps"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/apis/apiserver/install"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/kubernetes/cmd/kube-apiserver/app"
	"k8s.io/kubernetes/pkg/kubeapiserver/options"
)

func main() {
	scheme := runtime.NewScheme()
	install.Install(scheme)
	kinds := documents(scheme, "AdmissionConfiguration", "AuthenticationConfiguration", "AuthorizationConfiguration")
	maps.Copy(kinds, documents(audit.Scheme, "Policy"))
	write(object{
		"flags":            flags(app.NewAPIServerCommand()),
		"documents":        kinds,
		"admissionPlugins": options.NewAdmissionOptions().GenericAdmission.Plugins.Registered(),
	})
}
