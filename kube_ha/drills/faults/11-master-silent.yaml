name: master-silent
title: "A control plane node is cut off: its packets are silently dropped"
steps:
  - {do: cut, target: master, how: silent}
  - {do: wait, seconds: 7}
  - {do: heal}
