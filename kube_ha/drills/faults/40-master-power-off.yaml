name: master-power-off
title: A control plane node is shut down gracefully
needs: {masters: 1, members: 1}
steps:
  - {do: power-off, target: master}
