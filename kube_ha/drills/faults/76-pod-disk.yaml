name: pod-disk
title: A pod takes a control plane node's disk bandwidth
needs: {masters: 1, members: 1}
named: true
steps:
  - {do: overload, target: master, how: disk, seconds: 30}
