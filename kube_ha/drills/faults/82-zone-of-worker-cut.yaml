name: zone-of-worker-cut
title: A zone with a worker and a control plane node is cut off until the cluster marks them as not ready
needs: {workers: 2}
steps:
  - {do: cut, target: zone-of-worker, how: link, expect: {last_failure_max: 45}}
  - {do: wait, seconds: 70}
  - {do: heal}
