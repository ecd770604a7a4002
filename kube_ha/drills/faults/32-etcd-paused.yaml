name: etcd-paused
title: The etcd leader's process hangs
needs: {masters: 1, members: 1}
steps:
  - {do: signal, target: etcd-leader, program: etcd, signal: STOP}
  - {do: wait, seconds: 7}
  - {do: heal}
