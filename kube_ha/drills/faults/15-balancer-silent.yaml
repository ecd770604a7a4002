name: balancer-silent
title: "The active load balancer is cut off: its packets are silently dropped"
needs: {balancers: 2}
steps:
  - {do: cut, target: active-balancer, how: silent}
  - {do: wait, seconds: 7}
  - {do: heal}
