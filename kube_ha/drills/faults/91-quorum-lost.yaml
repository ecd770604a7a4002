name: quorum-lost
title: A majority of etcd members is cut off long enough to trigger an alert
outage: true
named: true
steps:
  - {do: cut, target: majority-of-members, how: link}
  - {do: wait, seconds: 80}
  - {do: heal}
