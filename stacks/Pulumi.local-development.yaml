config:
  kube-ha:cloud: local
  kube-ha:scenario: development
  kube-ha:podSecurity: {level: baseline}
  kube-ha:overload: {protect: true}
  kube-ha:network:
    cidr: 10.78.0.0/16
encryptionsalt: v1:xmVBiDhBux0=:v1:azLw4GOpvtMia1t0:1Rl8PrPlotR/sBFpKHONkG494aiiSg==
