name: balancer-kill
title: The active load balancer loses power
needs: {balancers: 2}
steps:
  - {do: kill, target: active-balancer}
