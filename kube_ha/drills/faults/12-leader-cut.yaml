name: leader-cut
title: "The etcd leader's machine is cut off: its link goes down"
steps:
  - {do: cut, target: etcd-leader, how: link}
  - {do: wait, seconds: 7}
  - {do: heal}
