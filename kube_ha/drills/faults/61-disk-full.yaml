name: disk-full
title: An etcd member's disk is full
steps:
  - {do: fill, target: etcd-follower}
  - {do: wait, seconds: 10}
  - {do: heal}
