name: keepalived-killed
title: Keepalived is killed on the active load balancer
needs: {balancers: 2}
steps:
  - {do: signal, target: active-balancer, program: keepalived, signal: KILL}
