config:
  kube-ha:cloud: local
  kube-ha:scenario: production
  kube-ha:podSecurity: {level: baseline}
  kube-ha:overload: {protect: true}
  kube-ha:workers:
    - name: general
      count: 1
encryptionsalt: v1:H1PXXefGcCs=:v1:igIy2uuz8IqPd0sn:5so+2vQFYXEKHTN7lHz1xM4ST3kPfQ==
