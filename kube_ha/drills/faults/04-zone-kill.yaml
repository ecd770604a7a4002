name: zone-kill
title: All machines in the etcd leader's zone lose power
steps:
  - {do: kill, target: machines-in-zone-of-etcd-leader}
