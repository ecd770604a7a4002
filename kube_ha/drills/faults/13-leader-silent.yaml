name: leader-silent
title: "The etcd leader's machine is cut off: its packets are silently dropped"
steps:
  - {do: cut, target: etcd-leader, how: silent}
  - {do: wait, seconds: 7}
  - {do: heal}
