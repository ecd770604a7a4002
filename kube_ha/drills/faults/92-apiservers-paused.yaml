name: apiservers-paused
title: All API servers hang long enough to trigger an alert
outage: true
named: true
steps:
  - {do: signal, target: masters, program: kube-apiserver, signal: STOP}
  - {do: wait, seconds: 80}
  - {do: heal}
