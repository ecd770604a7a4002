name: zone-silent
title: "The etcd leader's zone is cut off: its packets are silently dropped"
steps:
  - {do: cut, target: zone-of-etcd-leader, how: silent}
  - {do: wait, seconds: 7}
  - {do: heal}
