name: worker-silent
title: A worker's packets are silently dropped until the cluster marks it as not ready
needs: {masters: 1, members: 1, workers: 2}
steps:
  - {do: cut, target: worker, how: silent, expect: {last_failure_max: 30}}
  - {do: wait, seconds: 70}
  - {do: heal}
