name: haproxy-killed
title: HAProxy is killed on the active load balancer
needs: {balancers: 2}
steps:
  - {do: signal, target: active-balancer, program: haproxy, signal: KILL}
