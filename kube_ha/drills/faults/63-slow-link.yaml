name: slow-link
title: The etcd leader's link is limited to 1 Mbit/s with a 200 ms queue
steps:
  - {do: slow, target: etcd-leader, what: link}
  - {do: wait, seconds: 10}
  - {do: heal}
