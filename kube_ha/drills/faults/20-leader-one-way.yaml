name: leader-one-way
title: The etcd leader's machine can send packets but not receive them
steps:
  - {do: cut, target: etcd-leader, how: one-way}
  - {do: wait, seconds: 7}
  - {do: heal}
