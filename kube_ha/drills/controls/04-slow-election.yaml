name: slow-election
title: etcd has an election timeout of 5 s
alteration: {etcd: {heartbeat-interval: 500, election-timeout: 5000}}
found: {what: longest-gap, at-least: 4}
fault:
  name: slow-election
  title: The etcd leader's machine is cut off
  steps:
    - {do: cut, target: etcd-leader, how: link}
    - {do: wait, seconds: 25}
    - {do: heal}
