name: worker-drain
title: A worker is drained within the application's PodDisruptionBudget
needs: {masters: 1, members: 1, workers: 2}
steps:
  - {do: drain, target: worker, expect: {failed: 0}}
  - {do: wait, seconds: 10}
  - {do: heal}
