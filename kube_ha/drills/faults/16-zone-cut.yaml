name: zone-cut
title: "The etcd leader's zone is cut off: its link goes down"
steps:
  - {do: cut, target: zone-of-etcd-leader, how: link}
  - {do: wait, seconds: 7}
  - {do: heal}
