config:
  kube-ha:cloud: aws
  kube-ha:region: eu-west-1
  kube-ha:scenario: development
  kube-ha:podSecurity: {level: baseline}
  kube-ha:overload: {protect: true}
