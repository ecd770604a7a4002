name: roll
title: All machines are shut down gracefully and replaced, one at a time
steps:
  - {do: roll, target: everything, expect: {in_a_row: 1}}
