# Three servers of your own. Replace the names and addresses with theirs (docs/first-cluster-on-hosts.md).
config:
  kube-ha:cloud: hosts
  kube-ha:scenario: production
  kube-ha:podSecurity: {level: baseline}
  kube-ha:overload: {protect: true}
  kube-ha:hosts:
    - {name: a, address: 192.0.2.11}
    - {name: b, address: 192.0.2.12}
    - {name: c, address: 192.0.2.13}
  kube-ha:loadBalancer: {virtualAddress: 192.0.2.10}
