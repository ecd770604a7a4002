package main

import (
	"example.com/pulumi-kube-ha/sdk/go/kubeha"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

func main() {
	pulumi.Run(func(ctx *pulumi.Context) error {
		level := kubeha.PodSecurityLevelBaseline
		cluster, err := kubeha.NewAwsSelfManagedControlPlane(ctx, "shop", &kubeha.AwsSelfManagedControlPlaneArgs{
			Scenario:    kubeha.ScenarioProduction,
			Region:      pulumi.StringRef("eu-west-1"),
			Etcd:        &kubeha.EtcdSettingsArgs{ElectionMs: pulumi.IntRef(500)},
			PodSecurity: &kubeha.PodSecuritySettingsArgs{Level: &level},
			Overload:    &kubeha.OverloadSettingsArgs{Protect: pulumi.BoolRef(true)},
			Workers:     []kubeha.WorkerGroupArgs{{Name: "general", Count: pulumi.IntRef(3)}},
		})
		if err != nil {
			return err
		}
		ctx.Export("kubeconfig", cluster.Kubeconfig)
		ctx.Export("workerRoleArn", cluster.WorkerRoleArn)
		return nil
	})
}
