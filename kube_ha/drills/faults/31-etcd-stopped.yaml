name: etcd-stopped
title: The etcd leader's process is stopped gracefully
steps:
  - {do: signal, target: etcd-leader, program: etcd, signal: TERM}
