name: company
description: A control plane in a program without code
runtime: yaml
packages:
  kube-ha: ../../package # written by: pulumi package add ../../package
resources:
  shop:
    type: kube-ha:AwsSelfManagedControlPlane
    properties:
      scenario: production
      region: eu-west-1
      podSecurity: { level: baseline }
      overload: { protect: true }
      etcd: { electionMs: 500 }
      workers:
        - { name: general, count: 3 }
outputs:
  kubeconfig: ${shop.kubeconfig}
  workerRoleArn: ${shop.workerRoleArn}
