name: etcd-killed
title: The etcd leader's process is killed
needs: {masters: 1, members: 1}
steps:
  - {do: signal, target: etcd-leader, program: etcd, signal: KILL}
