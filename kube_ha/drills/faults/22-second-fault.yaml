name: second-fault
title: The etcd leader's machine is cut off, and a second cut follows 5 s after healing
steps:
  - {do: cut, target: etcd-leader, how: link}
  - {do: wait, seconds: 20}
  - {do: heal}
  - {do: wait, seconds: 5}
  - {do: cut, target: etcd-leader, how: link, expect: {last_failure_max: 2.0}}
  - {do: wait, seconds: 7}
  - {do: heal}
