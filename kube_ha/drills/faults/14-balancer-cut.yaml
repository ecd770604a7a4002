name: balancer-cut
title: "The active load balancer is cut off: its link goes down"
needs: {balancers: 2}
steps:
  - {do: cut, target: active-balancer, how: link}
  - {do: wait, seconds: 7}
  - {do: heal}
