module company

go 1.27

require github.com/pulumi/pulumi/sdk/v3 v3.281.0

// `pulumi install` writes it.
replace example.com/pulumi-kube-ha/sdk/go => ./sdks/kube-ha
