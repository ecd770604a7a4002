name: member-wiped
title: An etcd member's machine fails and its data is lost
steps:
  - {do: wipe, target: etcd-follower}
