name: balancer-and-master-kill
title: The active load balancer and a control plane node lose power at the same time
needs: {balancers: 2}
steps:
  - {do: kill, target: active-balancer-and-master}
