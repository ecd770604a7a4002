import { AwsSelfManagedControlPlane } from "@pulumi/kube-ha";

const cluster = new AwsSelfManagedControlPlane("shop", {
    scenario: "production",
    region: "eu-west-1",
    podSecurity: { level: "baseline" },
    overload: { protect: true },
    etcd: { electionMs: 500 },
    workers: [{ name: "general", count: 3 }],
});

export const { kubeconfig, workerRoleArn } = cluster;
