name: master-silent
title: "A control plane node is cut off: packets vanish silently"
steps:
  - {do: cut, target: master, how: silent}
  - {do: wait, seconds: 7}
  - {do: heal}
