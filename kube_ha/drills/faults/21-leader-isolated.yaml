name: leader-isolated
title: The etcd leader is cut off from its followers, but clients can still reach it
steps:
  - {do: isolate, target: etcd-leader}
  - {do: wait, seconds: 7}
  - {do: heal}
