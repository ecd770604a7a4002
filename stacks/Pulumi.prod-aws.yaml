config:
  kube-ha:cloud: aws
  kube-ha:region: eu-west-1
  kube-ha:scenario: critical
  kube-ha:podSecurity: {level: baseline}
  kube-ha:overload: {protect: true}
