name: pod-processors
title: A pod takes a control plane node's processors
needs: {masters: 1, members: 1}
named: true
steps:
  - {do: overload, target: master, how: processors, seconds: 30}
