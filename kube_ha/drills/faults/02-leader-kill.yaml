name: leader-kill
title: The etcd leader's machine loses power
steps:
  - {do: kill, target: etcd-leader}
