config:
  kube-ha:cloud: local
  kube-ha:scenario: critical
  kube-ha:podSecurity: {level: baseline}
  kube-ha:overload: {protect: true}
  kube-ha:network:
    cidr: 10.79.0.0/16
encryptionsalt: v1:2oy9BX/59xI=:v1:0A3Xe86kKCNECl4A:uOWpi6P3SgTa0ku6rx/tBneKteEviQ==
