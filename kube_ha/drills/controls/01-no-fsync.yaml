name: no-fsync
title: etcd acknowledges writes without syncing them to disk
alteration: {etcd: {unsafe-no-fsync: true}}
found: {what: lost-writes, at-least: 1}
fault:
  name: no-fsync
  title: All machines lose power at the same time
  outage: true
  needs: {masters: 1, members: 1}
  steps:
    - {do: kill, target: everything}
