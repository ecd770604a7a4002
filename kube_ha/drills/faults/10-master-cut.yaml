name: master-cut
title: "A control plane node is cut off: its link goes down"
steps:
  - {do: cut, target: master, how: link}
  - {do: wait, seconds: 7}
  - {do: heal}
