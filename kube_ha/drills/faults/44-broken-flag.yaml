name: broken-flag
title: A flag makes the first API server exit, and the node rolls back
named: true
steps:
  - {do: configure, target: masters, broken: true, expect: {in_a_row: 1}}
