name: flag-change
title: An API server flag is changed on all nodes, one at a time
named: true
steps:
  - {do: configure, target: masters, expect: {in_a_row: 1, seconds: 90}}
