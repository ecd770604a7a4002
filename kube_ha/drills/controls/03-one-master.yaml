name: one-master
title: Only one control plane node is behind the endpoint
alteration: {balancer: one-master}
found: {what: longest-gap, at-least: 30}
fault:
  name: one-master
  title: The control plane node behind the endpoint is cut off
  needs: {balancers: 2}
  steps:
    - {do: cut, target: first-master, how: link}
    - {do: wait, seconds: 35}
    - {do: heal}
