name: everything-kill
title: All machines lose power at the same time
outage: true
needs: {masters: 1, members: 1}
steps:
  - {do: kill, target: everything}
