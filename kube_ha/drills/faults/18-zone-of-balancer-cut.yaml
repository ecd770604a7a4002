name: zone-of-balancer-cut
title: The active load balancer's zone is cut off
needs: {balancers: 2}
steps:
  - {do: cut, target: zone-of-active-balancer, how: link}
  - {do: wait, seconds: 7}
  - {do: heal}
