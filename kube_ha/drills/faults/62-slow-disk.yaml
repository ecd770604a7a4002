name: slow-disk
title: The etcd leader's disk is limited to 20 writes per second
steps:
  - {do: slow, target: etcd-leader, what: disk}
  - {do: wait, seconds: 10}
  - {do: heal}
