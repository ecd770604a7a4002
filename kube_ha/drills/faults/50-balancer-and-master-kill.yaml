name: balancer-and-master-kill
title: The load balancer that has the virtual address and a control plane node die at once
needs: {balancers: 2}
steps:
  - {do: kill, target: active-balancer-and-master}
