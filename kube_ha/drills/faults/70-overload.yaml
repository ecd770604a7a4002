name: overload
title: 800 CustomResourceDefinitions are created at once
outage: true
named: true
steps:
  - {do: define, target: everything, count: 800}
  - {do: wait, seconds: 240}
