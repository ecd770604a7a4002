name: tcp-check
title: The load balancers use only a TCP health check for control plane nodes
alteration: {balancer: tcp-check}
found: {what: last-failure, at-least: 30}
fault:
  name: tcp-check
  title: An API server hangs
  needs: {balancers: 2}
  steps:
    - {do: signal, target: master, program: kube-apiserver, signal: STOP}
    - {do: wait, seconds: 35}
    - {do: heal}
