name: drain
title: A control plane node is drained
steps:
  - {do: drain, target: master, expect: {in_a_row: 1}}
  - {do: wait, seconds: 5}
  - {do: heal}
