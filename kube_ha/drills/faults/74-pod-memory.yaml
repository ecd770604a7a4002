name: pod-memory
title: A pod takes a control plane node's memory
needs: {masters: 1, members: 1}
named: true
steps:
  - {do: overload, target: master, how: memory, seconds: 30}
