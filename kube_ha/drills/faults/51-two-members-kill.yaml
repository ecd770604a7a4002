name: two-members-kill
title: The etcd leader and a member in another zone lose power at the same time
needs: {members: 5}
steps:
  - {do: kill, target: two-members}
